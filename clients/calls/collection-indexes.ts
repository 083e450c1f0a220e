/**
 * The indexes that a program has given a collection. The cluster calls the index `byMail` of the
 * collection `users` "users.byMail"; the program sees only its own name, also in errors.
 */
import type { IndexInfo } from "../contract.ts";
import { requireObject, shown } from "../encoding/any-value.ts";
import { UNGUARDED } from "../encoding/arguments.ts";
import { refuseOption } from "../encoding/option-check.ts";
import type { Entry } from "../entry.ts";
import { InvalidArgumentError, RefusedError } from "../errors.ts";
import type { CallOptions } from "../options.ts";
import type { ClusterCaller } from "../transport/caller.ts";
import type { Prerequisite } from "../transport/prerequisites.ts";
import type { ValueOptions } from "./collection-values.ts";
import {
  buildingOf,
  createIndexes,
  faultOf,
  INDEXES,
  indexesIn,
  type NamedIndex,
  namedIndex,
  type Query,
  queryCount,
  queryPage,
} from "./index-calls.ts";
import { IndexFields } from "./index-fields.ts";
import type { Bounds, IndexesOf, ItemPage, PageOptions } from "./index-types.ts";

/** A build can still fail, and the index would then enforce nothing. */
const BUILDING_TRUSTED_MS = 1_000;

export class CollectionIndexes {
  /** What a write of an item needs; undefined without indexes. */
  readonly needs: readonly Prerequisite[] | undefined;
  readonly #caller: ClusterCaller;
  readonly #collection: string;
  readonly #fields: IndexFields;
  readonly #indexes = new Map<unknown, NamedIndex>();

  constructor(
    caller: ClusterCaller,
    collection: string,
    schema: object | undefined,
    {
      serializer,
      storeParsed,
      indexes = {},
    }: ValueOptions & { readonly indexes: IndexesOf<unknown> | undefined },
  ) {
    this.#caller = caller;
    this.#collection = collection;
    requireObject("indexes", indexes);
    this.#fields = new IndexFields(Object.keys(indexes).length === 0 ? undefined : schema);
    for (const [name, index] of Object.entries(indexes)) {
      requireObject(`the index ${name}`, index);
      if ("prefix" in index)
        refuseOption(`the index ${name}`, "prefix", "use kv.admin.createIndex");
      const wanted = { ...index, prefix: `${collection}/` };
      const named = namedIndex(`${collection}.${name}`, wanted);
      this.#fields.requireAll(name, named.on);
      this.#indexes.set(name, named);
    }
    if (this.#indexes.size === 0) return;
    const all = [...this.#indexes.values()];
    if (serializer !== undefined || !storeParsed) {
      const cure = storeParsed ? "serializer: false" : "storeParsed: true";
      throw new InvalidArgumentError(
        `the collection ${collection} would store other fields than it reads, so it can have no indexes; use ${cure}`,
      );
    }
    const confirm = (body: unknown): number => confirmedMs(all, indexesIn(body));
    this.needs = [
      { id: JSON.stringify(all), name: "collection.verifyIndexes", path: INDEXES, confirm },
    ];
  }

  async create(options: CallOptions): Promise<void> {
    const all = [...this.#indexes.values()];
    await createIndexes(this.#caller, "collection.createIndexes", all, options).catch(this.fail);
  }

  /** For a write that follows a read, and so has no place among the other writes yet. */
  async verify(options: CallOptions): Promise<void> {
    await this.#caller.prerequisites
      .meet(this.needs ?? [], this.#caller.begin(options))
      .catch(this.fail);
  }

  /** `given` has a value for each field, and then perhaps the options. */
  async find(name: unknown, given: readonly unknown[]): Promise<Entry | undefined> {
    const { on, unique } = this.#indexOf(name);
    const equal = given.slice(0, on.length);
    const [options = {}, ...more] = given.slice(on.length);
    if (!unique || equal.includes(null)) {
      const what = unique ? "null" : "the same values";
      throw new InvalidArgumentError(`several items may have ${what} in ${name}; use list`);
    }
    if (equal.length < on.length || more.length > 0 || typeof options !== "object")
      throw new InvalidArgumentError(
        `getBy takes one value for each field of ${name}: ${on.join(", ")}`,
      );
    const query = { ...this.#query("collection.getBy", name, equal), isList: false };
    requireObject("options", options);
    const call = UNGUARDED.check(options, query.name);
    return (await queryPage(this.#caller, query, { ...call, limit: 1 }).catch(this.fail)).items[0];
  }

  page(
    name: unknown,
    equal: unknown,
    options: Bounds<unknown> & PageOptions,
  ): Promise<ItemPage<Entry>> {
    const query = this.#query("collection.list", name, equal, options);
    return queryPage(this.#caller, query, options).catch(this.fail);
  }

  count(name: unknown, equal: readonly unknown[], options: Bounds<unknown>): Promise<number> {
    const query = this.#query("collection.count", name, equal, options);
    return queryCount(this.#caller, query, options).catch(this.fail);
  }

  /** Returns the error with the program's name of the index, if that is one of these. */
  named(error: unknown): unknown {
    if (!(error instanceof RefusedError) || error.collection !== undefined) return error;
    const [index] = [...this.#indexes].find(([, { name }]) => name === error.index) ?? [];
    if (typeof index !== "string") return error;
    const collection = this.#collection;
    return new RefusedError(error.code, error.message, { ...error, index, collection });
  }

  readonly fail = (error: unknown): never => {
    throw this.named(error);
  };

  #query(name: string, index: unknown, equal: unknown, bounds?: Bounds<unknown>): Query {
    const { name: inCluster, ...definition } = this.#indexOf(index);
    const values: readonly unknown[] = Array.isArray(equal) ? equal : [];
    for (const [at, value] of values.entries()) this.#fields.requireType(definition.on[at], value);
    for (const bound of [bounds?.start, bounds?.end])
      this.#fields.requireType(definition.on[values.length], bound);
    return { name, index: inCluster, equal, definition, isList: true };
  }

  #indexOf(name: unknown): NamedIndex {
    const index = this.#indexes.get(name);
    if (index !== undefined) return index;
    const names = [...this.#indexes.keys()].join(", ") || "none";
    throw new InvalidArgumentError(
      `the collection ${this.#collection} has no index ${shown(name)}; it was given ${names}`,
    );
  }
}

function confirmedMs(wanted: readonly NamedIndex[], all: readonly IndexInfo[]): number {
  const fault = wanted.map((index) => faultOf(index, all)).find(Boolean);
  if (fault !== undefined) throw fault;
  // Such an index would admit the duplicate of an item that its build has yet to visit.
  const unsafe = buildingOf(
    wanted.filter(({ unique }) => unique),
    all,
  )?.name;
  if (unsafe !== undefined) {
    const message = `the unique index ${unsafe} is still being built; await createIndexes() first`;
    throw new RefusedError("INDEX_BUILDING", message, { outcome: "not_applied", index: unsafe });
  }
  return buildingOf(wanted, all) === undefined ? Infinity : BUILDING_TRUSTED_MS;
}
