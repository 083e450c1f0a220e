/**
 * Values of one kind under one prefix, checked by a schema when they are written and read:
 *
 *     const users = kv.collection("users", z.object({ name: z.string() }));
 *     await users.put("ann", { name: "Ann" }); // the key users/ann
 *     const ann = await users.get("ann"); // ann?.value.name is a string
 *
 * Reads are checked, too, because other programs can write these keys without the schema.
 */
import type { Entry } from "../entry.ts";
import { InvalidArgumentError, UnexpectedResponseError } from "../errors.ts";
import type {
  AnyCondition,
  Condition,
  ConditionFailed,
  Deleted,
  NoCondition,
  PutOptions,
  ReadOptions,
  ScanOptions,
  UpdateOptions,
  WriteOptions,
  Written,
} from "../options.ts";
import type { StandardSchema } from "./standard-schema.ts";
import type { Changer, KeyCalls } from "./update.ts";

export interface Item<Value> {
  /** The key without the prefix of the collection. */
  readonly id: string;
  readonly value: Value;
  readonly revision: number;
}

type ItemOptions = Omit<PutOptions, "type">;

interface Client extends Pick<KeyCalls, "get" | "delete"> {
  putJson(
    key: string,
    value: unknown,
    options?: ItemOptions & AnyCondition,
  ): Promise<Written | ConditionFailed>;
  update(key: string, change: Changer, options: UpdateOptions): Promise<unknown>;
  entries(range: ScanOptions): AsyncIterable<Entry>;
}

/** `Input` is the type of written values, and `Output` what the schema returns for them. */
export class Collection<Output, Input = Output> {
  readonly #kv: Client;
  readonly #prefix: string;
  readonly #schema: StandardSchema<Input, Output> | undefined;

  constructor(kv: Client, name: string, schema: StandardSchema<Input, Output> | undefined) {
    if (name === "") throw new InvalidArgumentError("a collection needs a name");
    this.#kv = kv;
    this.#prefix = `${name}/`;
    this.#schema = schema;
  }

  /** Returns undefined if the value does not exist. */
  async get(id: string, options?: ReadOptions): Promise<Item<Output> | undefined> {
    const entry = await this.#kv.get(this.#prefix + id, options);
    return entry === undefined ? undefined : this.#toItem(entry);
  }

  /** If you use a condition, check `ok` of the result. */
  put(
    id: string,
    value: Input,
    options: ItemOptions & Condition,
  ): Promise<Written | ConditionFailed>;
  put(id: string, value: Input, options?: ItemOptions & NoCondition): Promise<Written>;
  async put(
    id: string,
    value: Input,
    options?: ItemOptions & AnyCondition,
  ): Promise<Written | ConditionFailed> {
    await this.#checkInput(value);
    return this.#kv.putJson(this.#prefix + id, value, options);
  }

  delete(id: string, options: WriteOptions & Condition): Promise<Deleted | ConditionFailed>;
  delete(id: string, options?: WriteOptions & NoCondition): Promise<Deleted>;
  delete(id: string, options?: WriteOptions & AnyCondition): Promise<Deleted | ConditionFailed> {
    return this.#kv.delete(this.#prefix + id, options);
  }

  /**
   * Reads the value, calls `change` with it and writes the result. Repeats this if another write
   * came in between. If `change` returns undefined, nothing is written.
   */
  async update(
    id: string,
    change: (value: Output | undefined) => Input | undefined | Promise<Input | undefined>,
    options: Omit<UpdateOptions, "type"> = {},
  ): Promise<void> {
    const next = async (entry: Entry | undefined) => {
      const before = entry === undefined ? undefined : (await this.#toItem(entry)).value;
      const value = await change(before);
      if (value === undefined) return undefined;
      await this.#checkInput(value);
      return JSON.stringify(value);
    };
    await this.#kv.update(this.#prefix + id, next, { ...options, type: "json" });
  }

  /** Returns all values as they were at one moment, in byte order of their ids. */
  async *items(
    options: Omit<ScanOptions, "prefix" | "start" | "end"> = {},
  ): AsyncGenerator<Item<Output>, void, undefined> {
    for await (const entry of this.#kv.entries({ ...options, prefix: this.#prefix })) {
      yield await this.#toItem(entry);
    }
  }

  async #toItem({ key, type, value, revision }: Entry): Promise<Item<Output>> {
    const checked = type === "json" ? await this.#check(value) : "it is not JSON";
    if (typeof checked === "string") {
      throw new UnexpectedResponseError(`${key}: ${checked}`, { outcome: "not_applied" });
    }
    return { id: String(key).slice(this.#prefix.length), value: checked.value, revision };
  }

  /** Stores the value as given by the caller. The schema converts it when it is read. */
  async #checkInput(value: Input): Promise<void> {
    const checked = await this.#check(value);
    if (typeof checked === "string") throw new InvalidArgumentError(checked);
  }

  /** Describes what is wrong, in words. */
  async #check(value: unknown): Promise<{ readonly value: Output } | string> {
    if (this.#schema === undefined) return { value: value as Output };
    const result = await this.#schema["~standard"].validate(value);
    if (result.issues === undefined) return { value: result.value };
    const problems = result.issues.map(({ message, path = [] }) => {
      const names = path.map((part) => String(typeof part === "object" ? part.key : part));
      return names.length === 0 ? message : `${names.join(".")}: ${message}`;
    });
    return problems.join("; ");
  }
}
