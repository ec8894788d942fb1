/**
 * Reads flags from the command line in the syntax of Go's flag package (one or two dashes, `--name=value` or `--name
 * value`), and from ETCD_* environment variables.
 */
import { parseBoolean } from "../../base/boolean.ts";
import { nearest } from "../../base/nearest.ts";
import { type FlagRow, GATES, ONCE_EXPERIMENTAL, TABLE, type UnsupportedFlag } from "./table.ts";

/** An invalid configuration. The message names the flag, the problem and the fix. */
export class ConfigError extends Error {
  override readonly name = "ConfigError";

  /** Escapes control characters, because messages quote user input and must stay on one line. */
  constructor(message: string) {
    super(message.replace(/\p{Cc}/gu, (character) => `\\x${character.charCodeAt(0).toString(16).padStart(2, "0")}`));
  }
}

export interface FlagValues {
  /** The values of each flag, in order. A repeated flag has several. */
  readonly values: ReadonlyMap<string, readonly string[]>;
  readonly warnings: readonly string[];
}

/** Maps every accepted name, including `experimental-` aliases, to its canonical flag. */
const FLAGS: ReadonlyMap<string, string> = new Map([
  ...Object.keys(TABLE).map((flag) => [flag, flag] as const),
  ...ONCE_EXPERIMENTAL.map((flag) => [`experimental-${flag}`, flag] as const),
]);

/** Raw values, keyed by the name that the user typed. `flagNamed` resolves those names. */
export type GivenFlags = Map<string, readonly string[]>;
export type Environment = Readonly<Record<string, string | undefined>>;

/** Returns the canonical flag for a name or alias, or undefined if it is unknown. */
export function flagNamed(name: string): string | undefined {
  return FLAGS.get(name);
}

/**
 * Merges the command line with the environment (ETCD_DATA_DIR for `--data-dir`). As in etcd, setting a flag in both
 * places is an error. Unknown ETCD_ variables and flags without effect produce warnings.
 */
export function readFlags(commandLine: GivenFlags, env: Environment): FlagValues {
  const given = new Map(commandLine);
  const warnings: string[] = [];
  const names = new Map([...FLAGS.keys()].map((name) => [variableOf(name), name]));
  for (const [variable, value] of Object.entries(env)) {
    if (!variable.startsWith("ETCD_") || value === undefined || value === "") continue;
    const name = names.get(variable);
    // Do not log the value, which may be a password.
    if (name === undefined) warnings.push(`unrecognized environment variable ${variable}`);
    else if (given.has(name)) throw new ConfigError(`both ${variable} and --${name} are set: unset one of them`);
    else given.set(name, [value]);
  }
  return resolveFlags(given, warnings);
}

/** Returns the --config-file path and the other flags and variables that it overrides, or null if there is none. */
export function configFile(
  given: GivenFlags,
  env: Environment,
): { readonly path: string; readonly others: readonly string[] } | null {
  const path = given.get("config-file")?.at(-1) || env[variableOf("config-file")];
  if (!path) return null;
  const variables = [...FLAGS.keys()].map(variableOf).filter((variable) => env[variable]);
  const others = [...[...given.keys()].map((name) => `--${name}`), ...variables];
  return { path, others: others.filter((name) => !/^(--config-file|ETCD_CONFIG_FILE)$/.test(name)) };
}

export function variableOf(flag: string): string {
  return `ETCD_${flag.toUpperCase().replaceAll("-", "_")}`;
}

/** Parses the command line. Throws `ConfigError` for an unknown flag, a missing value or a positional argument. */
export function readArguments(argv: readonly string[]): GivenFlags {
  const given = new Map<string, string[]>();
  for (let at = 0; at < argv.length; at++) {
    const argument = argv[at] as string;
    const match = /^--?([A-Za-z][^=]*)(?:=(.*))?$/s.exec(argument);
    if (match === null) throw new ConfigError(`unexpected argument "${argument}": flags look like --name=value`);
    const name = match[1] as string;
    const flag = FLAGS.get(name);
    if (flag === undefined) {
      const meant = nearest(name, [...FLAGS.keys()]);
      throw new ConfigError(`unknown flag --${name}: ${meant ? `did you mean --${meant}?` : "--help lists the flags"}`);
    }
    const row = TABLE[flag] as FlagRow;
    const value = match[2] ?? (row.isSwitch ? "true" : argv[++at]);
    if (value === undefined) throw new ConfigError(`--${name} needs a value: --${name}=${placeholderOf(row)}`);
    if (given.get(name)?.push(value) === undefined) given.set(name, [value]);
  }
  return given;
}

export function placeholderOf(row: FlagRow): string {
  return row.kind === "supported" ? row.placeholder : "VALUE";
}

/**
 * Resolves aliases and feature gates. Adds a warning for each ignored flag, and throws `ConfigError` for a rejected
 * one.
 */
export function resolveFlags(given: GivenFlags, warnings: string[]): FlagValues {
  const values = new Map<string, readonly string[]>();
  const names = new Map<string, string>();
  const take = (flag: string, name: string, all: readonly string[]): void => {
    const other = names.get(flag);
    if (other !== undefined) throw new ConfigError(`both ${other} and ${name} are set: remove one`);
    names.set(flag, name);
    values.set(flag, all);
    warnings.push(...warningsFor(name, TABLE[flag] as FlagRow, all.at(-1) as string));
  };
  for (const [name, all] of given) take(FLAGS.get(name) as string, `--${name}`, all);
  for (const text of (values.get("feature-gates")?.at(-1) ?? "").split(",").filter((part) => part.trim() !== "")) {
    const [gate, meaning, value] = readGate(text);
    if (typeof meaning === "string") take(meaning, `--feature-gates ${gate}`, [value]);
    else warnings.push(...warningsFor(`--feature-gates ${gate}`, meaning, value));
  }
  return { values, warnings };
}

function readGate(text: string): readonly [gate: string, meaning: string | UnsupportedFlag, value: string] {
  const [gate = "", value] = text.split("=").map((part) => part.trim());
  const meaning = GATES.get(gate);
  if (meaning === undefined)
    throw new ConfigError(`--feature-gates: "${gate}" must be one of ${[...GATES.keys()].join(", ")}`);
  if (value === undefined) throw new ConfigError(`--feature-gates: "${text}" is not of the form ${gate}=true`);
  return [gate, meaning, value];
}

function warningsFor(name: string, row: FlagRow, text: string): readonly string[] {
  const value = row.isSwitch ? String(bool(name, text)) : text;
  if (row.kind === "supported" || row.harmless.includes(value)) return [];
  if (row.kind === "rejected") throw new ConfigError(`${name}: ${row.because}; remove the flag`);
  return [`${name} has no effect: ${row.because}`];
}

/** Parses a boolean like Go's strconv.ParseBool. Throws `ConfigError`. */
export function bool(name: string, text: string): boolean {
  const value = parseBoolean(text);
  if (value !== null) return value;
  throw new ConfigError(`${name}: "${text}" must be true or false`);
}
