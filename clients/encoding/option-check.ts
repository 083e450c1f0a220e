/**
 * Checks the options of a call against its table. An option that the call cannot use is refused. If
 * a release has accepted that option, a client without an edition only warns of it.
 */
import { type Defaults, defaultsOf } from "../edition.ts";
import { InvalidArgumentError } from "../errors.ts";
import type { AnyEdition, Serializer } from "../options.ts";
import { shown } from "./any-value.ts";
import { calledHere, withoutAnswer } from "./passed-over.ts";
import { warnOnce } from "./warnings.ts";

/** The options of a client that change what its calls do. */
export interface ClientDefaults {
  readonly defaults: Defaults;
  readonly serializer?: Serializer | undefined;
}

/** For the options that are checked before there is a client. */
export function ofEdition(edition: AnyEdition | undefined): ClientDefaults {
  return { defaults: defaultsOf(edition) };
}

export interface Rule {
  /** The expected value, to follow "must be". */
  readonly what: string;
  readonly accepts: (value: unknown) => boolean;
  /** Converts a value of another type with the same meaning. */
  readonly convert?: (value: unknown) => unknown;
  /** Null is refused, because a write must not succeed after its condition was lost. */
  readonly isGuard?: true;
  /** The call ignores this option. The text follows "use" in the message. */
  readonly instead?: string;
}

/** One entry for each option. The compiler names missing ones. */
export type Table<Options> = { readonly [Name in keyof Options]-?: Rule };

/** What releases have accepted for a call. */
export interface Tolerance {
  /** Whether an unknown option only causes a warning. */
  readonly passesOver: (name: string) => boolean;
  /**
   * "exact": a value must fit its rule. "converted": it is converted first, and null counts as
   * absent, as do the fields of a record or a page. "unchecked": the same, but any value passes.
   */
  readonly values: "exact" | "converted" | "unchecked";
}

export const anything: Rule = { what: "anything", accepts: () => true };

export class OptionCheck<Options> {
  readonly rules: ReadonlyMap<string, Rule>;
  readonly #tolerance: Tolerance;

  constructor(table: Table<Options>, tolerance: Tolerance) {
    this.rules = new Map(Object.entries<Rule>(table));
    this.#tolerance = tolerance;
  }

  /**
   * Returns the options for the call to use, or throws an InvalidArgumentError for the first wrong
   * one. Undefined counts as absent.
   */
  check(options: Options, method: string, client: ClientDefaults): Options {
    const { passesOver, values } = this.#tolerance;
    if (typeof options !== "object" || options === null) {
      if (values === "unchecked") return options;
      throw new InvalidArgumentError(`options must be an object, not ${shown(options)}`);
    }
    const isExact = values === "exact";
    const names: string[] = [];
    const used: Record<string, unknown> = {};
    for (const [name, value] of Object.entries(isExact ? options : withoutAnswer(options))) {
      const rule = this.rules.get(name);
      if (value === undefined || (value === null && !isExact && !rule?.isGuard)) continue;
      if (rule !== undefined) used[name] = checked(name, rule, value, isExact);
      else if (!passesOver(name)) refuseName(name);
      if (value !== null) names.push(name);
    }
    for (const name of names) {
      const advice = this.#adviceIfIgnored(name, names);
      if (advice !== undefined) ignoreOption(client, method, name, advice);
    }
    return values === "converted" ? (used as Options) : options;
  }

  #adviceIfIgnored(name: string, names: readonly string[]): string | undefined {
    const rule = this.rules.get(name);
    if (rule === undefined) {
      const taken = [...this.rules].flatMap(([each, { instead }]) => (instead ? [] : each));
      return `it takes ${taken.join(", ") || "no options"}`;
    }
    if (rule.instead !== undefined) return `use ${rule.instead}`;
    const hasBoth = names.includes(`${name}Ms`) && this.rules.has(`${name}Ms`);
    return hasBoth ? `use either ${name} or ${name}Ms` : undefined;
  }
}

/** For a call of which releases have accepted any options. `instead` has advice by their names. */
export function unchecked(
  used: readonly string[],
  instead: Readonly<Record<string, string>> = {},
): OptionCheck<unknown> {
  const rules = [
    ...Object.entries(instead).map(([name, advice]) => [name, { ...anything, instead: advice }]),
    ...used.map((name) => [name, anything]),
  ];
  const tolerance = { passesOver: () => true, values: "unchecked" } as const;
  return new OptionCheck<unknown>(Object.fromEntries(rules), tolerance);
}

/** Reports an option that has no effect, but that a release has accepted. */
export function ignoreOption(
  { defaults }: ClientDefaults,
  method: string,
  name: string,
  advice: string,
): void {
  if (!defaults.refusesIgnoredOptions) warnOnce(`${method} ignores the option ${name}`, advice);
  else throw new InvalidArgumentError(`${method} cannot use the option ${name}; ${advice}`);
}

function checked(name: string, rule: Rule, given: unknown, isExact: boolean): unknown {
  const value = isExact ? given : (rule.convert?.(given) ?? given);
  if (rule.accepts(value)) return value;
  throw new InvalidArgumentError(`${name} must be ${rule.what}, not ${shown(value)}`);
}

function refuseName(name: string): never {
  const meant = calledHere(name);
  const advice = meant === undefined ? "" : `; use ${meant}`;
  throw new InvalidArgumentError(`there is no option ${name} here${advice}`);
}
