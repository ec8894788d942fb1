import { assert } from "../../base/assert.ts";
import { durationError, parseDurationMs } from "../../base/duration.ts";
import { bool, ConfigError, type FlagValues } from "./flags.ts";
import { TABLE } from "./table.ts";

/** What the flags say, each in its own terms. `otherwise` is the default. Throws `ConfigError` for what cannot be meant. */
export class Values {
  readonly #values: FlagValues["values"];

  constructor({ values }: FlagValues) {
    this.#values = values;
  }

  has(flag: string): boolean {
    return this.#values.has(flag);
  }

  /** Everything a flag was given that may be repeated. */
  all(flag: string): readonly string[] {
    assert(TABLE[flag]?.kind === "works", "what is asked for is in the table", { flag });
    return this.#values.get(flag) ?? [];
  }

  text(flag: string, otherwise: string): string {
    return this.all(flag).at(-1) ?? otherwise;
  }

  /** Separated by commas. */
  list(flag: string): readonly string[] {
    const parts = this.text(flag, "").split(",");
    return parts.map((part) => part.trim()).filter((part) => part !== "");
  }

  bool(flag: string, otherwise: boolean): boolean {
    return bool(`--${flag}`, this.text(flag, String(otherwise)));
  }

  oneOf<Choice extends string>(flag: string, choices: readonly Choice[], otherwise: Choice): Choice {
    const text = this.text(flag, otherwise);
    const choice = choices.find((candidate) => candidate.toLowerCase() === text.toLowerCase());
    if (choice === undefined) throw new ConfigError(`--${flag}: "${text}" is none of ${choices.join(", ")}`);
    return choice;
  }

  integer(flag: string, otherwise: number): number {
    const text = this.text(flag, String(otherwise));
    const value = Number(text);
    if (!/^-?\d+$/.test(text) || Math.abs(value) > 2 ** 64)
      throw new ConfigError(`--${flag}: "${text}" is not a whole number`);
    // People write Go's largest integer for "no limit".
    return Math.max(Number.MIN_SAFE_INTEGER, Math.min(value, Number.MAX_SAFE_INTEGER));
  }

  /** Not below 0. */
  natural(flag: string, otherwise: number): number {
    const value = this.integer(flag, otherwise);
    if (value < 0) throw new ConfigError(`--${flag}: "${value}" must not be below 0`);
    return value;
  }

  positive(flag: string, otherwise: number): number {
    const value = this.integer(flag, otherwise);
    if (value <= 0) throw new ConfigError(`--${flag}: "${value}" must be above 0`);
    return value;
  }

  /** Above 0; as in etcd, 0 stands for the default. */
  positiveOrDefault(flag: string, otherwise: number): number {
    return this.natural(flag, otherwise) || otherwise;
  }

  /** As Go writes it, not below 0. In milliseconds. */
  durationMs(flag: string, otherwise: string): number {
    const text = this.text(flag, otherwise);
    const ms = parseDurationMs(text);
    if (ms === null) throw new ConfigError(`--${flag}: ${durationError(text)}`);
    return ms;
  }
}
