/** The files that an application's commands name, and which of them hold secrets. */
import { type Dirent, existsSync, readdirSync, readFileSync, realpathSync, statSync } from "node:fs";
import { basename, join, resolve } from "node:path";
import { parseEnv } from "node:util";
import { type App, commandsOf } from "../apps/model/app.ts";
import { isSystemError } from "../model/exit.ts";
import { mentionsSecret, namedWord, secretsIn, secretsInConfiguration } from "./find.ts";

const ENV_FILE = /^\.env(rc$|$|[._-])|\.env$/i;
const ENV_FILE_OPTION = /env[-_]?file|dotenv/i;
const ENV_FILE_MAX_BYTES = 2 ** 20;
/** A larger file is data rather than configuration. */
export const CONFIGURATION_MAX_BYTES: number = 128 * 1024;
const KEY_FILE = /\.(key|ppk|jwk)$/i;
const CREDENTIALS_FILE = /^\.(netrc|npmrc|pgpass)$|^kubeconfig$/;
/** The most files and folders that one entry of `files` is searched through. */
export const LISTED_MAX = 1000;
/** What tools create, and the recipient's tools would create again. */
const GENERATED = ["node_modules", "__pycache__"];
/** In a program, `token = next` assigns no secret. */
export const PROGRAM: RegExp = /\.([cm]?[jt]sx?|py|go|rb|rs|java|kt|cs|php|pl|lua|clj|exs?|sh)$/;

interface NamedFile {
  /** The path as it was written. */
  readonly written: string;
  /** The absolute path. */
  readonly path: string;
  /** The option or the variable that has the path as its value; empty if there is none. */
  readonly option: string;
}

/** The existing files that an application names: by a word of a command, by the value of a variable, or in `files`. */
export function filesNamedBy(app: App): readonly NamedFile[] {
  const { dir, env, files = [] } = app;
  const listed = files.flatMap((written) => pathsUnder(dir, written) ?? []);
  const variables = Object.entries(env).map(([name, value]) =>
    value.startsWith("-") ? [value] : [`${name}=${value}`],
  );
  return [...commandsOf(app), ...variables]
    .flatMap((words) => words.map((_, i) => namedWord(words, i)))
    .concat(listed.map((written) => ["", written]))
    .map(([option, value]) => {
      const written = value.replace(/^\{dir\}\//, "");
      return { option, written, path: resolve(dir, written) };
    })
    .filter(({ path }) => existsSync(path) && statSync(path).isFile());
}

/**
 * `written`, and if that is a folder everything in it, relative to `dir`. Null if there are more than `LISTED_MAX`, or
 * if a folder cannot be read.
 */
export function pathsUnder(dir: string, written: string): readonly string[] | null {
  const paths = [written];
  for (const path of paths) {
    const folder = resolve(dir, path);
    if (!existsSync(folder) || !statSync(folder).isDirectory()) continue;
    try {
      for (const { name } of readdirSync(folder, { withFileTypes: true }).filter(isSource))
        paths.push(join(path, name));
    } catch (error) {
      if (!isSystemError(error)) throw error;
      return null;
    }
    if (paths.length > LISTED_MAX) return null;
  }
  return paths.sort();
}

/** A link may lead anywhere, and tools keep their state and credentials in hidden folders such as .git and .kube. */
function isSource(entry: Dirent): boolean {
  const isHiddenFolder = entry.isDirectory() && entry.name.startsWith(".");
  return !entry.isSymbolicLink() && !isHiddenFolder && !GENERATED.includes(entry.name);
}

export function isEnvFile(path: string, option: string): boolean {
  return ENV_FILE.test(basename(path)) || ENV_FILE_OPTION.test(option);
}

/**
 * Why the name of an existing file, that of a link's target or of one of its `folders`, or the `option` that names it
 * rules out sharing it, or null.
 */
export function whyPrivate(path: string, option: string, folders: readonly string[]): string | null {
  const names = [path, realpathSync(path)].map((each) => basename(each));
  if (names.some((name) => isEnvFile(name, option))) return "is a .env file";
  if (PROGRAM.test(realpathSync(path))) return null;
  if (names.some((name) => KEY_FILE.test(name))) return "holds a private key";
  const isCredentials = (name: string): boolean => CREDENTIALS_FILE.test(name) || name.split(".").some(mentionsSecret);
  return [option, ...names, ...folders].some(isCredentials) ? "holds credentials" : null;
}

/** The secrets in the application's .env and in the files that it names. Call it only with the user's consent. */
export function secretsInFilesOf(app: App): readonly string[] {
  return [{ path: resolve(app.dir, ".env"), option: "" }, ...filesNamedBy(app)].flatMap(({ path, option }) => {
    try {
      const stats = statSync(path);
      const maxBytes = isEnvFile(path, option) ? ENV_FILE_MAX_BYTES : CONFIGURATION_MAX_BYTES;
      return stats.isFile() && stats.size <= maxBytes ? secretsInFile(path, option, readFileSync(path, "utf8")) : [];
    } catch (error) {
      if (!isSystemError(error)) throw error;
      // The application cannot read the file either.
      return [];
    }
  });
}

/** The secrets in the text of a .env file, a configuration file, or a file that holds just a password. */
export function secretsInFile(path: string, option: string, text: string): readonly string[] {
  if (isEnvFile(path, option)) return [...secretsIn(parseEnv(text))];
  if (PROGRAM.test(path) || text.startsWith("#!") || text.includes("\0")) return [];
  const content = text.trim();
  // A number in the file of --token-file is a fencing token.
  const isPassword = mentionsSecret(option) && !/\n|^\d*$/.test(content);
  return [...secretsInConfiguration(text), ...(isPassword ? [content] : [])];
}
