/**
 * Reads the values out of a file of settings: .env, JSON, YAML, TOML, INI, Java's properties, XML and their relatives.
 * A program's own parser may differ from any of ours in its quotes, escapes and comments, and may accept a file that
 * ours would refuse. So the text is scanned instead of parsed, and a value is returned in each of its likely readings.
 */
import { parseEnv } from "node:util";
import { isPair, isScalar, parseAllDocuments, visit } from "yaml";
import { isOrdinary, isPhrase } from "./withheld.ts";

export interface Setting {
  /** The key that the value belongs to; empty if there is none. */
  readonly name: string;
  readonly value: string;
}

/** Matches a string in any of TOML's or JSON's quotes, or a bare word, and the sign that makes either of them a key. */
const TOKEN =
  /(?:"""(?<long>[\s\S]*?)"""|'''(?<longLiteral>[\s\S]*?)'''|"(?<quoted>(?:[^"\\\n]|\\.)*)"?|(?<!\w)'(?<literal>[^'\n]*)'|(?<bare>[\w.-]+))(?<sign>[ \t]*[:=])?/g;
/** Matches `NAME=VALUE` and `NAME: VALUE`, also after a shell's keyword, a list's dash or an option's dashes. */
const ASSIGNMENT =
  /^(?:(?:export|set|readonly|declare -x|-) +)?["']?((?:[\w.[\]/-]|\\.)+)["']?[ \t]*(?:=|:(?!\/\/))[ \t]*(.*)$/;
/** The same for `NAME VALUE`, as Redis, nginx and Java's properties allow it. */
const DIRECTIVE = /^([\w.-]+)[ \t]+(.*)$/;
/** The same for a name of several words, as INI files allow it. */
const SPACED_ASSIGNMENT = /^([\w.-]+(?: [\w.-]+)+)[ \t]*(?:=|: )[ \t]*(.*)$/;
const HAS_DIRECTIVES = /\.(conf|cfg|cnf|properties)$|(^|\/)\.?[^./]+$/i;
/** Matches the text of an XML element. */
const ELEMENT = /<([\w.:-]+)(?:\s[^<>]*)?>\s*(?:<!\[CDATA\[([\s\S]*?)\]\]>|([^<]+))/g;
/** Matches the fallback in a shell's `${NAME:-VALUE}` and in Spring's `${name:VALUE}`. */
const FALLBACK = /\$\{[\w.-]+:[-=]?([^{}]+)\}/g;
/** A longer value is returned in parts, because the cost of finding its pieces grows faster than its length. */
const CHUNK = /.{1,4096}/gs;
/** Matches a word of prose, of source code or of a table. */
const WORD = /[^\s"'`,;:=()[\]{}<>|]{1,4096}/g;
const NUMBER = /^[-+]?\d{0,13}(\.\d+)?\.?$/;
const ESCAPED: Readonly<Record<string, string>> = { n: "\n", r: "\r", t: "\t", b: "\b", f: "\f" };
const ENTITIES: Readonly<Record<string, string>> = { amp: "&", lt: "<", gt: ">", quot: '"', apos: "'" };

/** The values in the text of the file `path`, whose lines end in "\n". */
export function settingsIn(path: string, text: string, isEnv: boolean): readonly Setting[] {
  const settings = isEnv ? settingsInEnv(text) : settingsInConfiguration(path, text);
  const readings = settings.flatMap(({ name, value }) => {
    const fallbacks = value.matchAll(FALLBACK).map(([, fallback]) => fallback as string);
    return [...(value.match(CHUNK) ?? []), ...fallbacks].map((each): Setting => ({ name, value: each.trim() }));
  });
  const distinct = new Map(readings.map((setting) => [`${setting.name}\0${setting.value}`, setting]));
  return [...distinct.values()].filter(({ value }) => value !== "");
}

/** The constants that a shell script assigns to variables in upper case, as one does that is meant to be sourced. */
export function settingsInScript(text: string): readonly Setting[] {
  const assignments = text.match(/^[ \t]*(export +)?[A-Z][A-Z\d_]*=('[^'\n]*'|"[^"$`\n]*"|[^\s"'$`(;]+)(?=[\s;]|$)/gm);
  return settingsIn("", assignments?.join("\n") ?? "", true);
}

/** The strings that a program such as settings.py or config.js assigns. One with a space is taken for a message. */
export function settingsInModule(text: string): readonly Setting[] {
  const assignments = text.match(/\b\w+["']? *(?:=>?|:|\|\||\?\?) *("[^"\s]+"|'[^'\s]+')/g) ?? [];
  return [...quotedSettings(assignments.map((each) => each.replace(/^(\w+)["']?[^"']+/, "$1=")).join("\n"))];
}

/** What may be a secret in a text of unknown form. Its messages, names and numbers would be found in any output. */
export function unusualWordsIn(text: string): readonly string[] {
  const isUsual = (word: string): boolean =>
    NUMBER.test(word) ||
    isOrdinary(word.replace(/[.!?]$/, "")) ||
    word.split(/[-_./]/).every((part) => isOrdinary(part) || isPhrase(part));
  return [...new Set(text.match(WORD))].filter((word) => !isUsual(word));
}

function settingsInEnv(text: string): readonly Setting[] {
  const parsed = Object.entries(parseEnv(text)).map(([name, value = ""]) => ({ name, value }));
  return [...parsed, ...quotedSettings(text), ...lineSettings(text, false)];
}

function settingsInConfiguration(path: string, text: string): readonly Setting[] {
  if (/\.ya?ml$/i.test(path)) return settingsInYaml(text);
  if (/^\s*</.test(text)) return settingsInXml(text);
  const isJson = /\.json[c5]?$/i.test(path) || /^\s*(\{|\[\s*["{])/.test(text);
  return [...quotedSettings(text), ...(isJson ? [] : lineSettings(text, HAS_DIRECTIVES.test(path)))];
}

function settingsInYaml(text: string): readonly Setting[] {
  const settings: Setting[] = [];
  // The failsafe schema keeps each scalar as it was written, so that 0123e4 does not become a number.
  const documents = parseAllDocuments(text, { schema: "failsafe", uniqueKeys: false, prettyErrors: false });
  for (const document of documents)
    visit(document, {
      Scalar(role, { value }, ancestors) {
        const key = ancestors.findLast(isPair)?.key;
        if (role !== "key") settings.push({ name: isScalar(key) ? String(key.value) : "", value: String(value ?? "") });
      },
    });
  const isValid = documents.every(({ errors }) => errors.length === 0);
  return isValid ? settings : [...settings, ...quotedSettings(text), ...lineSettings(text, false)];
}

function settingsInXml(text: string): readonly Setting[] {
  const elements = text.matchAll(ELEMENT).map(([, name = "", data, value = ""]) => ({ name, value: data ?? value }));
  const decoded = (value: string): string =>
    value.replace(/&(?:#(x[\da-f]{1,4}|\d{1,5})|(\w+));/gi, (entity, code?: string, name = "") =>
      code === undefined ? (ENTITIES[name] ?? entity) : String.fromCharCode(Number(`0${code}`)),
    );
  return [...elements, ...quotedSettings(text)].flatMap(({ name, value }) => [
    { name, value },
    { name, value: decoded(value) },
  ]);
}

/** The strings that are no keys, each with the last key before it, and the numbers that are too long for quantities. */
function* quotedSettings(text: string): Generator<Setting> {
  let name = "";
  for (const { groups = {} } of text.matchAll(TOKEN)) {
    const { long, longLiteral, quoted, literal, bare, sign } = groups;
    const value = long ?? longLiteral ?? quoted ?? literal ?? (bare as string);
    if (sign !== undefined) name = value;
    else if (bare === undefined) yield* [value, unescaped(value)].map((each) => ({ name, value: each }));
    else if (/^\d{14,}$/.test(bare)) yield { name, value };
  }
}

/** The values that extend to the end of their line, with and without what may be a comment there. */
function* lineSettings(text: string, hasDirectives: boolean): Generator<Setting> {
  const lines = new Set([text, text.replace(/\\\n\s*/g, "")].flatMap((each) => each.split("\n")));
  for (const line of lines) {
    // A program that prints its whole file also prints the settings that are commented out.
    const content = line.trim().replace(/^[#;]\s*(?=[\w.-]+=)/, "");
    if (/^([#;!]|\/\/|\[.*\]$|$)/.test(content)) continue;
    const match = ASSIGNMENT.exec(content) ?? (hasDirectives ? DIRECTIVE : SPACED_ASSIGNMENT).exec(content);
    const [, name = "", rest = content.replace(/^- +/, "")] = match ?? [];
    if (match === null && /\s/.test(rest) && text.trim() !== content) {
      for (const value of unusualWordsIn(rest)) yield { name, value };
      continue;
    }
    // A list or a table with strings has keys among them, and `quotedSettings` has its values.
    if (/^[[{].*["']/.test(rest)) continue;
    const uncommented = rest.replace(/\s[#;].*/, "").trimEnd();
    const bare = uncommented.replace(/[,;]$/, "");
    const inner = /^(["'`])(.*)\1$/.exec(bare)?.[2];
    for (const value of inner === undefined ? [rest, uncommented, bare] : [inner])
      yield* [value, unescaped(value)].map((each) => ({ name, value: each }));
  }
}

/** Resolves the backslashes of JSON, TOML, Java's properties and a shell. */
function unescaped(value: string): string {
  return value.replace(/\\(?:u([\da-fA-F]{4})|\n\s*|(.))/g, (_, code?: string, character = "") =>
    code === undefined ? (ESCAPED[character] ?? character) : String.fromCharCode(Number.parseInt(code, 16)),
  );
}
