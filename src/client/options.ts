/** Refuses what a call would otherwise ignore: an unknown option, callback or field, such as a misspelled guard. */
import { nearest } from "../base/nearest.ts";

/**
 * The names that one kind of object may have.
 * @internal
 */
export class Known<Type> {
  readonly #noun: string;
  readonly #all: ReadonlySet<string>;
  readonly #listed: readonly string[];

  /**
   * `names` must have every key of `Type` and no other, so the compiler keeps the two in step. An error does not
   * suggest an "internal" name.
   */
  constructor(names: Readonly<Record<keyof Type, true | "internal">>, noun = "option") {
    this.#noun = noun;
    this.#all = new Set(Object.keys(names));
    this.#listed = Object.entries(names).flatMap(([name, use]) => (use === true ? [name] : []));
  }

  has(name: string): boolean {
    return this.#all.has(name);
  }

  /**
   * Throws TypeError, naming `label`, unless `given` is undefined or an object with only known names. `hintOf` may say
   * where an unknown name belongs.
   */
  check(given: Type | undefined, label: string, hintOf?: (name: string) => string | null): void {
    if (given === undefined) return;
    if (!isObject(given)) throw wrongType(`${label}: the ${this.#noun}s`, "an object", given);
    const name = this.firstUnknown(given);
    if (name !== null) throw this.refusal(name, label, hintOf?.(name));
  }

  /** Like `check`, but an instance of a class may have members of its own. */
  checkHandler(given: Type, label: string): void {
    if (!isObject(given)) throw wrongType(`${label}: the handler`, "an object", given);
    if (isLiteral(given)) this.check(given, label);
  }

  /** A name whose value is undefined counts as absent. */
  firstUnknown(given: object, isExcused?: (given: object, name: string) => boolean): string | null {
    for (const name in given) {
      if (this.#all.has(name) || (given as Record<string, unknown>)[name] === undefined) continue;
      if (isExcused?.(given, name) !== true) return name;
    }
    return null;
  }

  refusal(name: string, label: string, given: string | null = null): TypeError {
    const [noun, listed] = [this.#noun, this.#listed];
    const accepted = `the ${listed.length === 1 ? `only ${noun} is` : `${noun}s are`} ${listed.join(", ")}`;
    const meant = listed.length > 1 ? nearest(name, listed) : null;
    const hint = given ?? (meant === null ? null : `did you mean ${meant}?`);
    const subject = `${label}: unknown ${noun} ${JSON.stringify(name)}${hint === null ? "" : ` (${hint})`}`;
    return new TypeError(`${subject}: ${listed.length === 0 ? "no options are accepted in that position" : accepted}`);
  }
}

const NO_OPTIONS = new Known<object>({});

/**
 * For a method without options: throws TypeError if an object literal with any follows its arguments. Other values
 * pass, because `map` and event emitters add arguments of their own.
 * @internal
 */
export function refuseOptions(extra: readonly unknown[], label: string): void {
  for (const given of extra) if (isObject(given) && isLiteral(given)) NO_OPTIONS.check(given, label);
}

/** @internal */
export function isObject(value: unknown): value is object {
  return typeof value === "object" && value !== null && !Array.isArray(value) && !ArrayBuffer.isView(value);
}

/** Does not compare with `Object.prototype`, which is another object in another realm, as under Jest. */
function isLiteral(value: object): boolean {
  const prototype = Object.getPrototypeOf(value);
  return prototype === null || Object.getPrototypeOf(prototype) === null;
}

/**
 * Builds the error for a value of the wrong type. It names the type and not the value, which may be a password.
 * @internal
 */
export function wrongType(subject: string, expected: string, value: unknown): TypeError {
  return new TypeError(`${subject} must be ${expected} (got ${typeName(value)})`);
}

/** @internal */
export function typeName(value: unknown): string {
  return Object.prototype.toString.call(value).slice("[object ".length, -1);
}
