/** Decides what is a secret: credentials in a URL or a header, and a value whose name says so. */

/** Stands for a secret. It needs no quotes in a shell, in YAML or in a URL. */
export const REDACTED = "_REDACTED_";

const SECRET_WORD =
  /(passw(or)?ds?|passphrase|_pass$|_pwd$|token|oauth2_bearer|secrets?|credentials?|(api|access|private)_?keys?)(?![a-z])/;
/** The value is NAME:PASSWORD. */
const LOGIN_NAME = /^(--user|--proxy-user|ETCDCTL_USER)$/;
/**
 * curl's -u and -U, also after switches, as in -sSu. They count only in a command of curl, because `docker run -u` and
 * `date -u` take ordinary values with a colon.
 */
const CURL_LOGIN = "-[#\\dfgGiIjJklLnNOpqRsSvZ]{0,20}[uU]";
const CURL_LOGIN_WORD = new RegExp(`^${CURL_LOGIN}(.*)`, "s");
const CURL_LOGIN_IN_TEXT = new RegExp(`\\s(?:${CURL_LOGIN}|--(?:proxy-)?user\\b)(?:\\s|\\\\\\n)*`, "g");
/** Matches from `curl` to the end of its command in a script. */
const CURL_COMMAND = /\bcurl\s(?:"[^"\n]*"|'[^'\n]*'|\\.|[^\n;|&]){0,4096}/gs;
/** Matches NAME:PASSWORD as one word of a shell, with quotes around all of it, around its parts, or nowhere. */
const SHELL_LOGIN =
  /"[^:"\n]*:((?:[^"\\\n]|\\.)*)"|'[^:'\n]*:([^'\n]*)'|[^\s:]*:(?:"([^"\n]*)"|'([^'\n]*)'|((?:\\.|[^\s"'`<>)])*))/dy;
/** Settings about a secret, such as --auth-token-ttl, and tokens that grant nothing. */
const ORDINARY_NAME =
  /_(file|path|dir|url|name|type|ttl|timeout|interval|length|bytes|size|count|rate|stdin)$|^no_|(cluster|fencing)_token$|pull_secret$/;
/** A switch, a value of etcd's --auth-token, a placeholder, a shell's variable, or a regular expression's group. */
const ORDINARY_VALUE =
  /^(|true|false|null|simple|jwt,.*|\{[\w.]+\}|\$[A-Z_][A-Z\d_]*|\$\d|\$[({].*|\(\?<.*|_REDACTED_)$/;
/** The keys of an application that hold patterns. Their `token` names the field of a fencing token. */
const PATTERNS_KEY = /(^|\.)(leads|view)(\.(from|until|token|put|delete|snapshot)\b|$)/;
/** What a pack adds to its plan: prose and programs, not settings. */
const PACK_KEY = /^x-(evidence|files)$/;

/** Matches the part before a URL's password, and the password. */
const URL_PASSWORD = /(:\/\/[^\s:/?#"<>]{0,256}:)(?!\d+,)([^\s/"<>]{1,4096})(?=@)/g;
/** Matches the part before the credentials of an HTTP Authorization header, and the credentials. */
const AUTHORIZATION = /(authorization["']? ?[:=] ?["']?(?:bearer|basic|token) |^bearer (?=\S+$))([\w.~+/-]{8,}=*)/gi;
/** Matches a private key in PEM or PGP form, even one whose end was cut off. */
export const PRIVATE_KEY: RegExp =
  /-----BEGIN [A-Z\d ]{0,30}PRIVATE KEY[A-Z ]{0,6}-----(?:[^-]|-(?!----))*(?:-----END [A-Z\d ]+-----)?/g;
/** Matches `NAME=`, `NAME: `, `"NAME":` and `--NAME `. */
const NAME = /(?<![\w.-])(?:([\w.-]{1,200})(?:["']? ?= ?|["']: ?|: )|(--[\w.-]{1,200}) (?!-))/g;
const VALUE = /"((?:[^"\\\n]|\\.)*)"|'([^'\n]*)'|(\$?\{[\w.]+\}|[^\s"'<>&;{[][^\s"'<>&;]*?)(?=,?(?:[\s"'<>&;]|$))/y;

/** A secret that a text assigns to a name. */
interface Assignment {
  readonly name: string;
  readonly value: string;
  /** The value's index in the text. */
  readonly start: number;
}

/** The last step of a dotted name, as in "db_password". "api.key" counts as one step. */
function snakeCase(name: string): string {
  return name
    .replace(/^.*\.(?!key$)|^-+/, "")
    .replace(/([a-z])([A-Z])/g, "$1_$2")
    .replace(/[.-]/g, "_")
    .toLowerCase();
}

/** Whether the name is that of a secret, or of a setting about one, such as --password-file. */
export function mentionsSecret(name: string): boolean {
  return SECRET_WORD.test(snakeCase(name));
}

function isOrdinaryValue(value: string): boolean {
  return ORDINARY_VALUE.test(value);
}

/** The end of `value` that `name` marks as secret: all of it, the password of `--user NAME:PASSWORD`, or null. */
export function secretOf(name: string, value: string): string | null {
  if (LOGIN_NAME.test(name)) return secretOf("password", /^(?!\d+:\d+$)[^:]*:(.*)/s.exec(value)?.[1] ?? "");
  const isSecret = mentionsSecret(name) && !ORDINARY_NAME.test(snakeCase(name)) && !PATTERNS_KEY.test(name);
  return isSecret && !isOrdinaryValue(value) ? value : null;
}

/** The name and the value of a command's word: `NAME=VALUE`, or a value after its option. The name may be empty. */
export function namedWord(words: readonly unknown[], index: number): readonly [name: string, value: string] {
  const word = String(words[index]);
  const previous = words[index - 1];
  const followsLogin = typeof previous === "string" && CURL_LOGIN_WORD.exec(previous)?.[1] === "";
  const login = followsLogin ? word : CURL_LOGIN_WORD.exec(word)?.[1];
  if (login !== undefined && words.slice(0, index).some(isCurl)) return ["--user", login];
  const option = typeof previous === "string" && /^-[\w.-]+$/.test(previous) && !word.startsWith("--") ? previous : "";
  const [, name, value = ""] = /^([\w.-]+)=(.*)$/s.exec(word) ?? [];
  return name === undefined || mentionsSecret(option) ? [option, word] : [name, value];
}

function isCurl(word: unknown): boolean {
  return typeof word === "string" && /(^|\/)curl(:[\w.-]+)?$/.test(word);
}

/** The secrets that a script, a query string or a configuration file assigns. */
export function* assignmentsIn(text: string): Generator<Assignment> {
  for (const match of text.matchAll(NAME)) {
    const name = match[1] ?? match[2] ?? "";
    if (!mentionsSecret(name) && !LOGIN_NAME.test(name)) continue;
    VALUE.lastIndex = match.index + match[0].length;
    const [, doubleQuoted, singleQuoted, bare] = VALUE.exec(text) ?? [];
    const end = VALUE.lastIndex - (bare === undefined ? 1 : 0);
    const value = secretOf(name, doubleQuoted ?? singleQuoted ?? bare ?? "");
    if (value !== null) yield { name, value, start: end - value.length };
  }
}

/** The passwords of URLs and of curl, and the credentials of Authorization headers, which their syntax gives away. */
export function* credentialsIn(text: string): Generator<Omit<Assignment, "name">> {
  for (const pattern of [URL_PASSWORD, AUTHORIZATION])
    for (const { index, 1: before = "", 2: value = "" } of text.matchAll(pattern))
      if (!isOrdinaryValue(value)) yield { value, start: index + before.length };
  for (const { index, 0: command } of text.matchAll(CURL_COMMAND))
    for (const option of command.matchAll(CURL_LOGIN_IN_TEXT)) {
      SHELL_LOGIN.lastIndex = option.index + option[0].length;
      const [start = 0, end = 0] = SHELL_LOGIN.exec(command)?.indices?.slice(1).find(Boolean) ?? [];
      const value = command.slice(start, end);
      if (!isOrdinaryValue(value)) yield { value, start: index + start };
    }
}

/** The secrets in settings of any shape, such as a plan, a map of variables or a command. `name` is their key. */
export function* secretsIn(settings: unknown, name = ""): Generator<string> {
  if (PATTERNS_KEY.test(name) || name === "description" || PACK_KEY.test(name)) return;
  if (Array.isArray(settings)) {
    for (const [i, item] of settings.entries()) {
      yield* secretsIn(item, name);
      if (typeof item !== "string") continue;
      const secret = secretOf(...namedWord(settings, i));
      if (secret !== null) yield secret;
    }
  } else if (typeof settings === "object" && settings !== null) {
    for (const [key, value] of Object.entries(settings)) yield* secretsIn(value, key);
  } else if (typeof settings === "string" || typeof settings === "number") {
    const text = String(settings);
    const secret = secretOf(name, text);
    if (secret !== null) yield secret;
    for (const assignment of assignmentsIn(text)) if (!isCode(assignment)) yield assignment.value;
    for (const { value } of credentialsIn(text)) yield value;
  }
}

/** The secrets of a configuration file, in which a value without quotes extends to the end of its line. */
export function* secretsInConfiguration(text: string): Generator<string> {
  yield* secretsIn(text);
  for (const [, name, value = ""] of text.matchAll(/^[ \t]*([\w.-]+)[ \t]*[:=][ \t]*([^\s"'{[].*)/gm))
    yield* secretsIn(value.trimEnd(), name);
}

/** Whether an inline script computes the value, as in `token = await lock()` or `"token=" + revision`. */
export function isCode({ name, value }: Omit<Assignment, "start">): boolean {
  return !name.startsWith("--") && /^(await$|new$|%\w$|[ +,]|[a-zA-Z_.]+[([]|process\.)/.test(value);
}
