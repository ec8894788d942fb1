/**
 * etcd's configuration file, YAML or JSON: flags by their names, some under headings. It replaces the command line and the
 * environment. What Go etcd overlooks in a file is a warning here, but an error where overlooking it could drop a protection.
 */
import { type ConfigResult, configOf, orError } from "./config.ts";
import { ConfigError, type FlagValues, flagNamed, type GivenFlags, settleFlags } from "./flags.ts";
import { GATES, SECTIONS, TABLE } from "./table.ts";
import { type Entry, readYaml, textOf, type YamlValue } from "./yaml.ts";

/** Flags that restrict who gets in. */
const PROTECTION = /cert|key|ca-file|crl|tls|cipher|auth|insecure|san-verification|^cors$|^host-whitelist$/;
/** Where, as "heading.key", an unknown key may be a misspelled protection. */
const PROTECTED_KEY = /^(\w+-transport-security|discovery-config\.client\.(secure|auth))\./;
/** YAML 1.1, which Go etcd reads, has more booleans than 1.2. */
const YES = /^(y|yes|on|true)$/i;
const NO = /^(n|no|off|false)$/i;

/** `path` is only named in errors. */
export function parseConfigFile(text: string, path: string): ConfigResult {
  const result = orError(() => configOf(readText(text)));
  return result.kind === "error" ? { kind: "error", message: `${path}: ${result.message}` } : result;
}

function readText(text: string): FlagValues {
  const [first, ...others] = readYaml(text);
  const { given, warnings } = new FileFlags(first);
  const ignored = others.flatMap((document) => [...new FileFlags(document).given.keys()]);
  const protection = ignored.find((flag) => PROTECTION.test(flag));
  if (protection !== undefined)
    throw new ConfigError(
      `--${protection} is in a second YAML document, which has no effect: remove the "---" before it`,
    );
  if (ignored.length > 0) warnings.push("only the first YAML document of the configuration file has an effect");
  for (const setting of given.get("feature-gates")?.[0]?.split(",") ?? []) {
    const flag = GATES.get(setting.split("=", 1)[0]?.trim() ?? "");
    if (typeof flag === "string" && given.delete(flag)) warnings.push(`feature-gates ${setting} overrides ${flag}`);
  }
  for (const [flag, [text = ""]] of given) {
    if (!isMeaningless(flag, text, given)) continue;
    given.delete(flag);
    warnings.push(`${flag}: "${text}" is not a valid value, and the default is used`);
  }
  return settleFlags(given, warnings);
}

/** Values that Go etcd starts with although they mean nothing useful to it. */
function isMeaningless(flag: string, text: string, given: GivenFlags): boolean {
  switch (flag) {
    case "max-txn-ops":
    case "max-request-bytes":
      return text === "0";
    case "backend-batch-limit":
      return /^-\d+$/.test(text);
    case "metrics":
      return !/^(basic|extensive)$/i.test(text);
    case "auto-compaction-retention":
      // Go keeps as many revisions as the duration has nanoseconds, which is all of them.
      return given.get("auto-compaction-mode")?.[0] === "revision" && /^\d.*[hms]$/.test(text);
    default:
      return TABLE[flag]?.kind === "idle" && TABLE[flag].isSwitch === true && !/^(true|false|[01tf])$/i.test(text);
  }
}

/** The flags that one YAML document sets. */
class FileFlags {
  readonly given: GivenFlags = new Map();
  readonly warnings: string[] = [];
  readonly #unknown: { readonly heading: string; readonly key: string; readonly text: string }[] = [];

  /** Throws `ConfigError`. */
  constructor(document: YamlValue | undefined) {
    for (const [key, value] of entriesOf(document)) {
      const flag = flagNamed(key);
      if (SECTIONS.has(key)) this.#readSection(key, value, "");
      else if (flag !== undefined) this.#take(flag, value);
      else this.warnings.push(`"${key}" in the configuration file is no flag of etcd's and has no effect`);
    }
    for (const { heading, key, text } of this.#unknown) this.#overlook(heading, key, text);
  }

  #readSection(heading: string, value: YamlValue, above: string): void {
    const section = SECTIONS.get(heading) ?? new Map<string, string>();
    for (const [last, inner] of entriesOf(value)) {
      const key = above + last;
      const flag = section.get(key);
      if (flag !== undefined) this.#take(flag, inner);
      else if ([...section.keys()].some((name) => name.startsWith(`${key}.`)))
        this.#readSection(heading, inner, `${key}.`);
      else if (textOf(inner) !== "") this.#unknown.push({ heading, key, text: textOf(inner) });
    }
  }

  /** An empty value leaves the default, and of two values the last counts, both as in etcd. */
  #take(flag: string, value: YamlValue): void {
    const text = flagText(flag, textOf(value));
    if (text === "") return;
    const [earlier = text] = this.given.get(flag) ?? [];
    if (earlier !== text) {
      if (PROTECTION.test(flag)) throw new ConfigError(`--${flag} is set twice, to different values: remove one`);
      this.warnings.push(`--${flag} is set twice in the configuration file: the last value counts`);
    }
    this.given.set(flag, [text]);
  }

  /** An unknown key under a heading is harmless if it is off, or asks for what the known keys have set already. */
  #overlook(heading: string, key: string, text: string): void {
    const section = SECTIONS.get(heading) ?? new Map<string, string>();
    const givenAs = (name: string): string | undefined => this.given.get(section.get(name) ?? "")?.[0];
    // etcd's old samples have the flags' own names under the headings, and `ca-file` for `trusted-ca-file`.
    const meant = key.replace(/^peer-/, "").replace(/^ca-file$/, "trusted-ca-file");
    const isRedundant =
      givenAs(meant) === flagText(section.get(meant) ?? "", text) ||
      (["trusted-ca-file", "client-cert-auth"].includes(meant) && givenAs("trusted-ca-file") !== undefined) ||
      meant === "skip-client-san-verification";
    if (isRedundant || NO.test(text) || !PROTECTED_KEY.test(`${heading}.${key}`))
      this.warnings.push(`${heading}: "${key}" is no key of etcd's and has no effect`);
    else if (section.has(meant)) throw new ConfigError(`${heading}: "${key}" has no effect in etcd: write "${meant}"`);
    else throw new ConfigError(`${heading}: "${key}" is none of ${[...section.keys()].join(", ")}`);
  }
}

/** With keys in lower case: Go matches them without regard to case. An empty document or heading has none. */
function entriesOf(value: YamlValue | undefined): readonly Entry[] {
  if (value?.kind === "map") return value.entries.map(([key, inner]) => [key.toLowerCase(), inner]);
  if (value === undefined || (value.kind === "scalar" && value.value === null)) return [];
  throw new ConfigError("flags and their values are expected, such as name: n1");
}

/** A value in the spelling of the command line. Go's files have durations as nanoseconds, where a negative one means off. */
function flagText(flag: string, text: string): string {
  const row = TABLE[flag];
  if (flag === "log-level") return text.replace(/^warning$/i, "warn").replace(/^dpanic$/i, "panic");
  if (row?.isSwitch) return YES.test(text) ? "true" : NO.test(text) ? "false" : text;
  if (row?.kind !== "works" || !/^-?\d[\d_]*$/.test(text)) return text;
  const digits = text.replaceAll("_", "");
  if (row.placeholder === "DURATION") return text.startsWith("-") ? "0" : `${digits}ns`;
  return /^(N|MS|BYTES|SECONDS|YEARS)$/.test(row.placeholder) ? digits : text;
}
