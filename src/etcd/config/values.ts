/** Typed access to flag values. */
import { assert } from "../../base/assert.ts";
import { durationError, parseDurationMs } from "../../base/duration.ts";
import { bool, ConfigError, type FlagValues } from "./flags.ts";
import { TABLE } from "./table.ts";

/** Typed getters for flags. Each takes a flag and its default, and throws `ConfigError` if the value is invalid. */
export class Values {
  readonly #values: FlagValues["values"];

  constructor({ values }: FlagValues) {
    this.#values = values;
  }

  has(flag: string): boolean {
    return this.#values.has(flag);
  }

  /** Returns all values of a repeatable flag. */
  all(flag: string): readonly string[] {
    assert(TABLE[flag]?.kind === "supported", "only supported flags are read", { flag });
    return this.#values.get(flag) ?? [];
  }

  text(flag: string, fallback: string): string {
    return this.all(flag).at(-1) ?? fallback;
  }

  /** Returns the non-empty items of a comma-separated value. */
  list(flag: string): readonly string[] {
    const parts = this.text(flag, "").split(",");
    return parts.map((part) => part.trim()).filter((part) => part !== "");
  }

  bool(flag: string, fallback: boolean): boolean {
    return bool(`--${flag}`, this.text(flag, String(fallback)));
  }

  oneOf<Choice extends string>(flag: string, choices: readonly Choice[], fallback: Choice): Choice {
    const text = this.text(flag, fallback);
    const choice = choices.find((candidate) => candidate.toLowerCase() === text.toLowerCase());
    if (choice === undefined) throw new ConfigError(`--${flag}: "${text}" must be one of ${choices.join(", ")}`);
    return choice;
  }

  integer(flag: string, fallback: number): number {
    const text = this.text(flag, String(fallback));
    const value = Number(text);
    if (!/^-?\d+$/.test(text) || Math.abs(value) > 2 ** 64)
      throw new ConfigError(`--${flag}: "${text}" must be an integer`);
    // Clamp instead of failing, because users write Go's maximum integer to mean "no limit".
    return Math.max(Number.MIN_SAFE_INTEGER, Math.min(value, Number.MAX_SAFE_INTEGER));
  }

  /** Returns a non-negative integer. */
  natural(flag: string, fallback: number): number {
    const value = this.integer(flag, fallback);
    if (value < 0) throw new ConfigError(`--${flag}: "${value}" must not be negative`);
    return value;
  }

  positive(flag: string, fallback: number): number {
    const value = this.integer(flag, fallback);
    if (value <= 0) throw new ConfigError(`--${flag}: "${value}" must be positive`);
    return value;
  }

  /** Returns a positive integer. As in etcd, 0 selects the default. */
  positiveOrDefault(flag: string, fallback: number): number {
    return this.natural(flag, fallback) || fallback;
  }

  /** Parses a non-negative Go duration, such as 1m30s, into milliseconds. */
  durationMs(flag: string, fallback: string): number {
    const text = this.text(flag, fallback);
    const ms = parseDurationMs(text);
    if (ms === null) throw new ConfigError(`--${flag}: ${durationError(text)}`);
    return ms;
  }
}
