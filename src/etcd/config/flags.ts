/** The command line as Go's flag package reads it, one dash or two, `--name=value` or `--name value`, and the environment. */
import { type FlagRow, GATES, ONCE_EXPERIMENTAL, type OtherFlag, TABLE } from "./table.ts";

/** What a user got wrong: the message says what, where, and what to do. */
export class ConfigError extends Error {
  override readonly name = "ConfigError";

  /** Messages quote the user's text, whose line breaks and other control characters are escaped. */
  constructor(message: string) {
    super(message.replace(/\p{Cc}/gu, (character) => `\\x${character.charCodeAt(0).toString(16).padStart(2, "0")}`));
  }
}

export interface FlagValues {
  /** Of a flag given more than once, all values in order. */
  readonly values: ReadonlyMap<string, readonly string[]>;
  readonly warnings: readonly string[];
}

/** Every name that a flag may be given by -> the flag. */
const FLAGS: ReadonlyMap<string, string> = new Map([
  ...Object.keys(TABLE).map((flag) => [flag, flag] as const),
  ...ONCE_EXPERIMENTAL.map((flag) => [`experimental-${flag}`, flag] as const),
]);

/** Values by the names they were given by, which `flagNamed` knows. */
export type GivenFlags = Map<string, readonly string[]>;
export type Environment = Readonly<Record<string, string | undefined>>;

/** The flag that `name` is, or is an alias of. */
export function flagNamed(name: string): string | undefined {
  return FLAGS.get(name);
}

/**
 * Values by flag, from the command line and from the environment (`--data-dir` is ETCD_DATA_DIR there). A flag given in both places is
 * refused, as in etcd: one of them would silently lose. An unknown ETCD_ variable is only worth a warning, as is a flag without effect.
 */
export function readFlags(onLine: GivenFlags, env: Environment): FlagValues {
  const given = new Map(onLine);
  const warnings: string[] = [];
  const names = new Map([...FLAGS.keys()].map((name) => [variableOf(name), name]));
  for (const [variable, value] of Object.entries(env)) {
    if (!variable.startsWith("ETCD_") || value === undefined || value === "") continue;
    const name = names.get(variable);
    // Without its value, which may be a password.
    if (name === undefined) warnings.push(`unrecognized environment variable ${variable}`);
    else if (given.has(name)) throw new ConfigError(`both ${variable} and --${name} are set: unset one of them`);
    else given.set(name, [value]);
  }
  return settleFlags(given, warnings);
}

/** The file that stands for all flags, and what was given beside it; null: there is none. */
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

/** Throws `ConfigError`. */
export function readArguments(argv: readonly string[]): GivenFlags {
  const given = new Map<string, string[]>();
  for (let at = 0; at < argv.length; at++) {
    const argument = argv[at] as string;
    const match = /^--?([A-Za-z][^=]*)(?:=(.*))?$/s.exec(argument);
    if (match === null) throw new ConfigError(`unexpected argument "${argument}": flags look like --name=value`);
    const name = match[1] as string;
    const flag = FLAGS.get(name);
    if (flag === undefined) throw new ConfigError(`unknown flag --${name}: --help lists the flags`);
    const row = TABLE[flag] as FlagRow;
    const value = match[2] ?? (row.isSwitch ? "true" : argv[++at]);
    if (value === undefined) throw new ConfigError(`--${name} needs a value: --${name}=${placeholderOf(row)}`);
    if (given.get(name)?.push(value) === undefined) given.set(name, [value]);
  }
  return given;
}

export function placeholderOf(row: FlagRow): string {
  return row.kind === "works" ? row.placeholder : "VALUE";
}

/** Sorts out what works here; says what has no effect, and refuses what would guard the store elsewhere. */
export function settleFlags(given: GivenFlags, warnings: string[]): FlagValues {
  const values = new Map<string, readonly string[]>();
  const names = new Map<string, string>();
  const take = (flag: string, name: string, all: readonly string[]): void => {
    const other = names.get(flag);
    if (other !== undefined) throw new ConfigError(`both ${other} and ${name} are set: leave one out`);
    names.set(flag, name);
    values.set(flag, all);
    warnings.push(...wordsOn(name, TABLE[flag] as FlagRow, all.at(-1) as string));
  };
  for (const [name, all] of given) take(FLAGS.get(name) as string, `--${name}`, all);
  for (const text of (values.get("feature-gates")?.at(-1) ?? "").split(",").filter((part) => part.trim() !== "")) {
    const [gate, meaning, value] = readGate(text);
    if (typeof meaning === "string") take(meaning, `--feature-gates ${gate}`, [value]);
    else warnings.push(...wordsOn(`--feature-gates ${gate}`, meaning, value));
  }
  return { values, warnings };
}

function readGate(text: string): readonly [gate: string, meaning: string | OtherFlag, value: string] {
  const [gate = "", value] = text.split("=").map((part) => part.trim());
  const meaning = GATES.get(gate);
  if (meaning === undefined)
    throw new ConfigError(`--feature-gates: "${gate}" is none of ${[...GATES.keys()].join(", ")}`);
  if (value === undefined) throw new ConfigError(`--feature-gates: "${text}" is not of the form ${gate}=true`);
  return [gate, meaning, value];
}

function wordsOn(name: string, row: FlagRow, text: string): readonly string[] {
  const value = row.isSwitch ? String(bool(name, text)) : text;
  if (row.kind === "works" || row.harmless.includes(value)) return [];
  if (row.kind === "refused") throw new ConfigError(`${name}: ${row.because}: leave it out`);
  return [`${name} has no effect: ${row.because}`];
}

/** As Go reads them. */
export function bool(name: string, text: string): boolean {
  if (/^(1|t|T|true|TRUE|True)$/.test(text)) return true;
  if (/^(0|f|F|false|FALSE|False)$/.test(text)) return false;
  throw new ConfigError(`${name}: "${text}" is neither true nor false`);
}
