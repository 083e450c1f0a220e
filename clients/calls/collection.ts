/**
 * Values of one kind under one prefix, checked by a schema when they are written and read:
 *
 *     const users = kv.collection("users", z.object({ name: z.string() }));
 *     await users.put("ann", { name: "Ann" }); // the key users/ann
 *     const ann = await users.get("ann"); // ann?.value.name is a string
 *
 * Reads are checked, too, because other programs can write these keys without the schema.
 */
import { withType } from "../encoding/request-options.ts";
import { warnOfOption } from "../encoding/warnings.ts";
import type { Entry } from "../entry.ts";
import { InvalidArgumentError } from "../errors.ts";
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
import { CollectionValues, type ValueOptions } from "./collection-values.ts";
import type { StandardSchema } from "./standard-schema.ts";
import type { KeyCalls, Updating, ValueChanger } from "./update.ts";

export interface Item<Value> {
  /** The key without the prefix of the collection. */
  readonly id: string;
  readonly value: Value;
  readonly revision: number;
}

type ItemOptions = Omit<PutOptions, "type">;

interface Client extends KeyCalls, Updating {
  putJson(
    key: string,
    value: unknown,
    options?: ItemOptions & AnyCondition,
  ): Promise<Written | ConditionFailed>;
  entries(range: ScanOptions): AsyncIterable<Entry>;
}

/** `Input` is the type of written values, and `Output` what the schema returns for them. */
export class Collection<Output, Input = Output> {
  readonly #kv: Client;
  readonly #prefix: string;
  readonly #values: CollectionValues<Input, Output>;

  constructor(
    kv: Client,
    name: string,
    schema: StandardSchema<Input, Output> | undefined,
    options: ValueOptions = {},
  ) {
    if (name === "") throw new InvalidArgumentError("a collection needs a name");
    this.#kv = kv;
    this.#prefix = `${name}/`;
    this.#values = new CollectionValues(name, schema, options);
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
    const key = this.#prefix + id;
    if (!this.#values.isStrict) {
      await this.#values.check(value);
      // Subclasses and mocks of the client expect this call, which releases have made.
      return this.#kv.putJson(key, value, options);
    }
    const text = await this.#values.encode(value, "put");
    return this.#kv.put(key, text, withType("collection.put", options ?? {}, this.#values.type));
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
    change: ValueChanger<Output, Input>,
    options: Omit<UpdateOptions, "type"> = {},
  ): Promise<void> {
    const next = async (entry: Entry | undefined) => {
      const before = entry === undefined ? undefined : (await this.#toItem(entry)).value;
      const value = await change(before);
      return value === undefined ? undefined : this.#values.encode(value, "update");
    };
    const typed = withType("collection.update", options, this.#values.type);
    if ("previous" in typed && typed.previous) {
      warnOfOption("collection.update", "previous", "use the argument of change");
    }
    await this.#kv.update(this.#prefix + id, next, typed);
  }

  /** Returns all values as they were at one moment, in byte order of their ids. */
  async *items(
    options: Omit<ScanOptions, "prefix" | "start" | "end"> = {},
  ): AsyncGenerator<Item<Output>, void, undefined> {
    const range: ScanOptions = { ...options };
    if (range.prefix !== undefined) warnOfOption("collection.items", "prefix", "use kv.entries");
    for await (const entry of this.#kv.entries({ ...range, prefix: this.#prefix })) {
      yield await this.#toItem(entry);
    }
  }

  async #toItem(entry: Entry): Promise<Item<Output>> {
    const { value } = await this.#values.decode(entry);
    return { id: String(entry.key).slice(this.#prefix.length), value, revision: entry.revision };
  }
}
