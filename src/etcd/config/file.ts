/**
 * Parses etcd's configuration file (YAML or JSON), whose keys are flag names, some grouped in sections. It replaces the
 * command line and the environment. Keys that Go etcd silently ignores cause a warning here, or an error if ignoring
 * them could weaken security.
 */
import { type ConfigResult, configOf, orError } from "./config.ts";
import { ConfigError, type FlagValues, flagNamed, type GivenFlags, resolveFlags } from "./flags.ts";
import { GATES, SECTIONS, TABLE } from "./table.ts";
import { type Entry, readYaml, textOf, type YamlValue } from "./yaml.ts";

/** Matches security-related flags. */
const SECURITY_FLAG = /cert|key|ca-file|crl|tls|cipher|auth|insecure|san-verification|^cors$|^host-whitelist$/;
/**
 * Matches the keys, written as "section.key", of the sections in which an unknown key may be a misspelled security
 * setting.
 */
const SECURITY_SECTION = /^(\w+-transport-security|discovery-config\.client\.(secure|auth))\./;
/** Go etcd parses YAML 1.1, which has more spellings of booleans than YAML 1.2. */
const YES = /^(y|yes|on|true)$/i;
const NO = /^(n|no|off|false)$/i;

/** Parses the file's text. `path` is used only in error messages. */
export function parseConfigFile(text: string, path: string): ConfigResult {
  const result = orError(() => configOf(readText(text)));
  return result.kind === "error" ? { kind: "error", message: `${path}: ${result.message}` } : result;
}

function readText(text: string): FlagValues {
  const [first, ...others] = readYaml(text);
  const { given, warnings } = new FileFlags(first);
  const ignored = others.flatMap((document) => [...new FileFlags(document).given.keys()]);
  const securityFlag = ignored.find((flag) => SECURITY_FLAG.test(flag));
  if (securityFlag !== undefined)
    throw new ConfigError(
      `--${securityFlag} is in a second YAML document, which has no effect: remove the "---" before it`,
    );
  if (ignored.length > 0) warnings.push("only the first YAML document of the configuration file has an effect");
  for (const setting of given.get("feature-gates")?.[0]?.split(",") ?? []) {
    const flag = GATES.get(setting.split("=", 1)[0]?.trim() ?? "");
    if (typeof flag === "string" && given.delete(flag)) warnings.push(`feature-gates ${setting} overrides ${flag}`);
  }
  for (const [flag, [text = ""]] of given) {
    if (!isToleratedInvalid(flag, text, given)) continue;
    given.delete(flag);
    warnings.push(`${flag}: "${text}" is not a valid value; using the default`);
  }
  return resolveFlags(given, warnings);
}

/** Whether this is an invalid value that Go etcd nevertheless starts with. */
function isToleratedInvalid(flag: string, text: string, given: GivenFlags): boolean {
  switch (flag) {
    case "max-txn-ops":
    case "max-request-bytes":
      return text === "0";
    case "backend-batch-limit":
      return /^-\d+$/.test(text);
    case "metrics":
      return !/^(basic|extensive)$/i.test(text);
    case "auto-compaction-retention":
      // Go etcd treats the duration's nanoseconds as a revision count, which in effect keeps everything.
      return given.get("auto-compaction-mode")?.[0] === "revision" && /^\d.*[hms]$/.test(text);
    default:
      return TABLE[flag]?.kind === "ignored" && TABLE[flag].isSwitch === true && !/^(true|false|[01tf])$/i.test(text);
  }
}

/** The flags that one YAML document sets. */
class FileFlags {
  readonly given: GivenFlags = new Map();
  readonly warnings: string[] = [];
  readonly #unknown: { readonly heading: string; readonly key: string; readonly text: string }[] = [];

  /** Throws `ConfigError` for conflicting or misspelled security settings. */
  constructor(document: YamlValue | undefined) {
    for (const [key, value] of entriesOf(document)) {
      const flag = flagNamed(key);
      if (SECTIONS.has(key)) this.#readSection(key, value, "");
      else if (flag !== undefined) this.#set(flag, value);
      else this.warnings.push(`"${key}" in the configuration file is not an etcd flag; ignoring it`);
    }
    for (const { heading, key, text } of this.#unknown) this.#ignoreUnknown(heading, key, text);
  }

  #readSection(heading: string, value: YamlValue, above: string): void {
    const section = SECTIONS.get(heading) ?? new Map<string, string>();
    for (const [last, inner] of entriesOf(value)) {
      const key = above + last;
      const flag = section.get(key);
      if (flag !== undefined) this.#set(flag, inner);
      else if ([...section.keys()].some((name) => name.startsWith(`${key}.`)))
        this.#readSection(heading, inner, `${key}.`);
      else if (textOf(inner) !== "") this.#unknown.push({ heading, key, text: textOf(inner) });
    }
  }

  /** Sets a flag. As in etcd, an empty value keeps the default, and the last of two values applies. */
  #set(flag: string, value: YamlValue): void {
    const text = flagText(flag, textOf(value));
    if (text === "") return;
    const [earlier = text] = this.given.get(flag) ?? [];
    if (earlier !== text) {
      if (SECURITY_FLAG.test(flag)) throw new ConfigError(`--${flag} is set twice, to different values: remove one`);
      this.warnings.push(`--${flag} is set twice in the configuration file: using the last value`);
    }
    this.given.set(flag, [text]);
  }

  /**
   * Warns about an unknown key in a section, or throws if it may be a security setting. A key that is off, or that only
   * repeats what known keys have set, is harmless.
   */
  #ignoreUnknown(heading: string, key: string, text: string): void {
    const section = SECTIONS.get(heading) ?? new Map<string, string>();
    const givenAs = (name: string): string | undefined => this.given.get(section.get(name) ?? "")?.[0];
    // etcd's old sample files use full flag names inside sections, and `ca-file` for `trusted-ca-file`.
    const meant = key.replace(/^peer-/, "").replace(/^ca-file$/, "trusted-ca-file");
    const isRedundant =
      givenAs(meant) === flagText(section.get(meant) ?? "", text) ||
      (["trusted-ca-file", "client-cert-auth"].includes(meant) && givenAs("trusted-ca-file") !== undefined) ||
      meant === "skip-client-san-verification";
    if (isRedundant || NO.test(text) || !SECURITY_SECTION.test(`${heading}.${key}`))
      this.warnings.push(`${heading}: "${key}" is not an etcd key; ignoring it`);
    else if (section.has(meant)) throw new ConfigError(`${heading}: "${key}" has no effect in etcd: use "${meant}"`);
    else throw new ConfigError(`${heading}: "${key}" must be one of ${[...section.keys()].join(", ")}`);
  }
}

/**
 * Returns a map's entries with lower-case keys, since Go matches them case-insensitively. An empty document or section
 * has none.
 */
function entriesOf(value: YamlValue | undefined): readonly Entry[] {
  if (value?.kind === "map") return value.entries.map(([key, inner]) => [key.toLowerCase(), inner]);
  if (value === undefined || (value.kind === "scalar" && value.value === null)) return [];
  throw new ConfigError("expected a map of flags and values, such as name: n1");
}

/**
 * Converts a value to command-line syntax. In Go's files a numeric duration is in nanoseconds, and a negative one means
 * off.
 */
function flagText(flag: string, text: string): string {
  const row = TABLE[flag];
  if (flag === "log-level") return text.replace(/^warning$/i, "warn").replace(/^dpanic$/i, "panic");
  if (row?.isSwitch) return YES.test(text) ? "true" : NO.test(text) ? "false" : text;
  if (row?.kind !== "supported" || !/^-?\d[\d_]*$/.test(text)) return text;
  const digits = text.replaceAll("_", "");
  if (row.placeholder === "DURATION") return text.startsWith("-") ? "0" : `${digits}ns`;
  return /^(N|MS|BYTES|SECONDS|YEARS)$/.test(row.placeholder) ? digits : text;
}
