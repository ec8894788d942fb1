/**
 * The allow-list for the variables and arguments that users give to their programs. No list of the names of secrets is
 * complete, so a value is published only if its form shows that it is an ordinary setting.
 */
import { shellWordsOf } from "./shell-script.ts";

export type Position = "variable" | "program" | "argument" | "script";

/** A part of a value that may not be published. */
export interface WithheldPart {
  readonly text: string;
  readonly start: number;
}

/** Whether a word is the name of something that reports and packs show anyway, such as a packed file. */
export type IsName = (word: string) => boolean;

const SHORT_WORD_MAX_LENGTH = 12;
const SHORT_WORD = /^[a-z]+([-_][a-z]+)?$/;
/** A number with more digits is an identifier or a key, and no quantity. */
const NUMBER = /^[-+]?\d{1,13}(\.\d{1,9})?(%|[kKMGT]i?B?|[kmgt]?b|B)?$/;
const DURATION = /^(\d{1,9}(\.\d{1,9})?(ns|us|µs|ms|s|m|h|d)){1,3}$/;
const SWITCH = /^(true|false|on|off|yes|no)$/i;
const MEMBERS = /^n\d(,n\d)*$/;
const PUNCTUATION = /^([!=]=?|\[\[?|\]\]?|[{}*+%:/]|--?|\.\.?|\{\}|\/dev\/(null|std(in|out|err)))?$/;
const PLACEHOLDER = /\{[a-z]{1,12}(?:Url|\.clientCa|\.publicKey|(?:\.[a-z][a-z-]{0,29}\d?){0,2})\}/g;
/** A shell's variable, or its arithmetic on variables and small numbers. */
const SHELL_VARIABLE =
  /\$(?:[\d?@#*!$]|[A-Z_][A-Z\d_]*|[a-z_]+|\{(?:[A-Z_][A-Z\d_]*|[a-z_]+|\d)\}|\(\((?:[-+*/% $]|\b(?:[a-z_]{1,12}|[A-Z_]+|\d{1,6})\b)*\)\))/g;
const LOOPBACK = /^(?:[a-z]{2,5}:\/\/)?(?:127\.0\.0\.1|0\.0\.0\.0|localhost|\[::1\])(?=$|[:/])|^(?=:\d+$)/;
/** Stands for a placeholder, a variable or an address of this host. Commands cannot contain it. */
const SUPPLIED = "\0";
/** A longer word after one dash has its value attached, as in `mysql -pPASSWORD`, unless it is in lower case. */
const OPTION =
  /^(-[A-Za-z]{1,4}|-[a-z]{1,12}([-._][a-z]{1,12})*|--[a-z]{1,20}\d{0,2}(([-._][A-Za-z]|[A-Z]{1,4})[a-z]{0,20}\d{0,2}){0,12})$/;
const VARIABLE_NAME = /^([A-Z_][A-Z\d_]{0,63}|[a-z]{1,12}([-._][a-z]{1,12}){0,5})$/;
const SOURCE_FILE = /^(\.\.?\/)*([a-z]{1,16}\d?[-_./]){1,6}([cm]?[jt]s|py|go|rb|jar|sh)$|^\.\/[a-z]{1,12}$/;
const PROGRAM_IN_SCRIPT = /^[./]{0,3}[a-z]{1,16}([-_./][a-z]{1,16}){0,6}(\d(\.\d{1,2})?)?$/;

/** The parts of a value that the allow-list does not cover, in order. A variable is withheld whole or not at all. */
export function withheldParts(value: string, position: Position, isName: IsName): readonly WithheldPart[] {
  if (position === "script") return partsOfScript(value, isName);
  if (position === "argument") return partsOfWord(value, 0, (word) => isAllowed(word, isName));
  if (position === "program") return /[\s=]/.test(value) && !isName(value) ? partsOfScript(value, isName) : [];
  // Several words could be a passphrase, unless they are options, as in NODE_OPTIONS.
  const words = value.startsWith("-") ? value.split(" ") : [value];
  const isWithheld = words.some((word) => partsOfWord(word, 0, (each) => isAllowed(each, isName)).length > 0);
  return isWithheld ? [{ text: value, start: 0 }] : [];
}

/** The word, or only its value if it has the form `--option=VALUE` or `NAME=VALUE`, unless that is allowed. */
function partsOfWord(word: string, start: number, allows: (text: string) => boolean): readonly WithheldPart[] {
  if (OPTION.test(word) || allows(word)) return [];
  const [, name = "", value = ""] = /^([^=]+)=(?!=)(.*)$/s.exec(word) ?? [];
  // Base64 ends with equals signs, so a name without a value is no name.
  if (OPTION.test(name) || (VARIABLE_NAME.test(name) && value !== ""))
    return allows(value) ? [] : [{ text: value, start: start + name.length + 1 }];
  const skipped = /^-[A-Za-z]./.test(word) ? 2 : 0;
  return skipped > 0 && isPlain(word.slice(skipped)) ? [] : [{ text: word.slice(skipped), start: start + skipped }];
}

function isPlain(word: string): boolean {
  const isShortWord = word.length <= SHORT_WORD_MAX_LENGTH && SHORT_WORD.test(word);
  return isShortWord || [NUMBER, DURATION, SWITCH, MEMBERS, PUNCTUATION].some((pattern) => pattern.test(word));
}

/** Plain words may be joined to a path or an address only around something that the run supplies, as in {data}/log. */
function isAllowed(word: string, isName: IsName): boolean {
  if (isPlain(word) || SOURCE_FILE.test(word) || isName(word)) return true;
  const marked = word.replace(PLACEHOLDER, SUPPLIED).replace(LOOPBACK, SUPPLIED);
  const pieces = marked.split(/[-_/:.,\0]/);
  return marked.includes(SUPPLIED) && (pieces.every(isPlain) || isName(word.replace(/^\{dir\}\//, "")));
}

function partsOfScript(script: string, isName: IsName): readonly WithheldPart[] {
  const allows = (word: string): boolean => isAllowed(unquoted(word), isName);
  const parts = shellWordsOf(script).flatMap(({ text, start, role }): readonly WithheldPart[] => {
    if (role === "opaque") return [{ text, start }];
    if (role === "delimiter" && /^["'\\]?[A-Z_]{1,12}["']?$/.test(text)) return [];
    if (role === "message") return partsOfMessage(text, start, isName);
    if (role === "program" && PROGRAM_IN_SCRIPT.test(text)) return [];
    const [, before = "", inner] = /^((?:\w+=)?"\$\()([^()]*)\)"$/s.exec(text) ?? [];
    if (inner !== undefined && (before.length === 3 || VARIABLE_NAME.test(before.slice(0, -4))))
      return partsOfScript(inner, isName).map((part) => ({ ...part, start: start + before.length + part.start }));
    // The assignment of a command's output, or of an array, ends where that begins.
    if (text.endsWith("=") && /^(\$?\(|`)/.test(script.slice(start + text.length, start + text.length + 2)))
      return partsOfWord(`${text}0`, start, allows).length === 0 ? [] : [{ text, start }];
    return partsOfWord(text, start, allows).map(withinQuotes);
  });
  return parts.toSorted((a, b) => a.start - b.start);
}

/** What a script prints is published as its output, so each word of it is screened alone. */
function partsOfMessage(message: string, start: number, isName: IsName): readonly WithheldPart[] {
  const allows = (word: string): boolean => {
    const bare = word.replace(/(\\n|[.,:;!?])+$/, "").replace(SHELL_VARIABLE, SUPPLIED);
    return /^%[sd]$/.test(bare) || isAllowed(bare, isName);
  };
  return [...message.matchAll(/(?:\$\(\([^()]*\)\)|[^\s"'])+/g)].flatMap(({ index, 0: word }) =>
    partsOfWord(word, start + index, allows),
  );
}

/** A word of a script without its quotes, and with a mark for each variable that the shell would expand. */
function unquoted(word: string): string {
  return word.replace(/'([^']*)'|"((?:[^"\\]|\\.)*)"|[^"']+/gs, (bare, literal?: string, quoted?: string) => {
    return literal ?? (quoted ?? bare).replace(SHELL_VARIABLE, SUPPLIED);
  });
}

/** The quotes stay in the script, so that the recipient can put any value between them. */
function withinQuotes({ text, start }: WithheldPart): WithheldPart {
  return /^("[^"]*"|'[^']*')$/.test(text) ? { text: text.slice(1, -1), start: start + 1 } : { text, start };
}
