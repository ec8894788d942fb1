/** Finds the files from which an application may take its settings, and reads their values. */
import { existsSync, readdirSync, readFileSync, statSync } from "node:fs";
import { basename, dirname, join, relative, resolve } from "node:path";
import { readText, TextError } from "../../base/text.ts";
import { type App, commandsOf, instanceNames } from "../apps/model/app.ts";
import { isSystemError } from "../model/exit.ts";
import { CONFIGURATION_MAX_BYTES, isEnvFile, PROGRAM, pathsUnder, whyPrivate } from "./files.ts";
import { namedWord, PRIVATE_KEY } from "./find.ts";
import { type Setting, settingsIn, settingsInModule, settingsInScript, unusualWordsIn } from "./formats.ts";

const FILE_MAX_BYTES = 2 ** 20;
const CONFIGURATION = /\.(json[c5]?|ya?ml|toml|ini|properties|conf|config|cfg|cnf|xml|hcl)$/i;
/** The files and folders that libraries load without being told to, such as dotenv, Viper, node-config and Spring. */
const CONVENTIONAL = /^(conf|configs?|settings|application|appsettings)([._-]|$)/i;
const CONFIGURATION_MODULE = /^(.*[._])?(config|settings)\.([cm]?[jt]s|py|rb|php|exs|lua)$/;
/** What builds a program, describes it or was written by it. A stack trace is full of the names in these files. */
const NO_SETTINGS =
  /^(go\.(mod|sum|work)|package(-lock)?\.json|pnpm-lock\.yaml|tsconfig.*\.json|requirements.*\.txt|(pyproject|Cargo)\.toml|pom\.xml|Makefile)$|\.(lock|md|log|crt)$/;
/** Separates the paths in a script, and in a word such as `-Dconfig=file:a.conf,b.conf` or `@arguments.txt`. */
const PATH_SEPARATOR = /[\s"'`=,:;@<>|&()]+/;
/** Matches a word in a program's source that may be the path of a file. */
const PATH_IN_SOURCE = /[\w./-]+/g;

export interface FileSetting extends Setting {
  /** Whether it comes from a .env file or a file of credentials, which `publicSettings` does not cover. */
  readonly isPrivate: boolean;
}

interface Candidate {
  readonly path: string;
  /** The option, the variable or the key that has the path as its value; empty if there is none. */
  readonly option: string;
  /** Whether the application is told to use it. A file that is only listed or mentioned may be mere data. */
  readonly isGiven: boolean;
}

/**
 * The values of the files that the application's commands and variables name, of those that it lists, of those with a
 * conventional name, and of those that any of them or its programs mention. `dataDir` stands for `{data}`. Call it only
 * with the user's consent.
 */
export function* settingsInFilesOf(app: App, dataDir = "{data}"): Generator<FileSetting> {
  const candidates = [
    ...givenFiles(app, dataDir),
    ...conventionalFiles(app.dir),
    ...nearestEnvFile(app.dir),
    ...listedFiles(app),
  ];
  const seen = new Set<string>();
  for (const { path, option, isGiven } of candidates) {
    const isEnv = isEnvFile(path, option);
    const key = `${isEnv} ${isGiven} ${path}`;
    if (seen.has(key)) continue;
    seen.add(key);
    const text = textOf(path, isGiven || isEnv ? FILE_MAX_BYTES : CONFIGURATION_MAX_BYTES);
    if (text === null || (NO_SETTINGS.test(basename(path)) && whyPrivate(path, option, []) === null)) continue;
    const mention = (written: string, name: string): void => {
      for (const folder of [app.dir, dirname(path)])
        candidates.push({ path: resolve(folder, written), option: name, isGiven: false });
    };
    if (!isEnv && (PROGRAM.test(path) || text.startsWith("#!"))) {
      for (const word of new Set([".env", ...(text.match(PATH_IN_SOURCE) ?? [])]))
        if (CONFIGURATION.test(word) || PROGRAM.test(word) || isEnvFile(word, "")) mention(word, "");
      for (const setting of settingsInProgram(path, text)) yield { ...setting, isPrivate: false };
      continue;
    }
    const folders = dirname(relative(app.dir, path)).split("/");
    const isPrivate = isEnv || whyPrivate(path, option, folders) !== null || text.search(PRIVATE_KEY) >= 0;
    // JSON Lines are records, which the application may have written itself in an earlier run.
    const mayBeData = !isGiven || path.endsWith(".jsonl");
    if (mayBeData && !isPrivate && !CONFIGURATION.test(path) && text.trim().includes("\n")) {
      for (const value of unusualWordsIn(text)) yield { name: "", value, isPrivate };
      continue;
    }
    for (const setting of settingsIn(path, text, isEnv)) {
      yield { ...setting, isPrivate };
      if (/^[\w-]*[./][\w./-]*$/.test(setting.value)) mention(setting.value, setting.name);
    }
  }
}

/** The other constants of a program are its messages and the names in its protocols. */
function settingsInProgram(path: string, text: string): readonly Setting[] {
  if (path.endsWith(".sh") || /^#!.*sh\b/.test(text)) return settingsInScript(text);
  return CONFIGURATION_MODULE.test(basename(path)) ? settingsInModule(text) : [];
}

function givenFiles(app: App, dataDir: string): readonly Candidate[] {
  const variables = Object.entries(app.env).map(([name, value]) => [`${name}=${value}`]);
  const named = [...commandsOf(app), ...variables].flatMap((words) => {
    const pieces = words.flatMap((word) => word.split(/\s+/));
    return [words, pieces].flatMap((each) => each.map((_, i) => namedWord(each, i)));
  });
  return instanceNames(app).flatMap((name, i) => {
    const values: Readonly<Record<string, string>> = { dir: app.dir, data: dataDir, name, index: String(i + 1) };
    const expanded = (written: string): string => written.replace(/\{(\w+)\}/g, (all, key) => values[key] ?? all);
    return named.flatMap(([option, word]) =>
      [word, ...word.split(PATH_SEPARATOR)]
        .flatMap((written) => {
          const path = resolve(app.dir, expanded(written));
          // An option such as --config-dir names a folder of settings.
          const inside = written !== "" && /conf|setting/i.test(option) ? filesIn(path) : [];
          return [{ path, isGiven: true }, ...inside.map((each) => ({ path: each, isGiven: false }))];
        })
        .map((file) => ({ ...file, option })),
    );
  });
}

function conventionalFiles(dir: string): readonly Candidate[] {
  const isSettings = (path: string): boolean => CONFIGURATION.test(path) || CONFIGURATION_MODULE.test(basename(path));
  return filesIn(dir)
    .flatMap((path) => {
      if (isEnvFile(path, "")) return [path];
      if (!CONVENTIONAL.test(basename(path))) return [];
      // `pathsUnder` leaves out links, and gives up on a large folder.
      return isSettings(path) ? [path] : [...filesIn(path), ...(pathsUnder(dir, path)?.slice(1) ?? [])];
    })
    .map((path) => ({ path, option: "", isGiven: isSettings(path) }));
}

/** The dotenv libraries of Python and Rust search the folders above a program, up to the first that has such a file. */
function nearestEnvFile(dir: string): readonly Candidate[] {
  const path = join(dir, ".env");
  if (existsSync(path)) return [{ path, option: "", isGiven: true }];
  return dirname(dir) === dir ? [] : nearestEnvFile(dirname(dir));
}

function listedFiles({ dir, files = [] }: App): readonly Candidate[] {
  const paths = files.flatMap((written) => pathsUnder(dir, written) ?? []);
  return paths.map((written) => ({ path: resolve(dir, written), option: "", isGiven: false }));
}

/** Empty if `folder` is none, or cannot be read. */
function filesIn(folder: string): readonly string[] {
  return unlessUnreadable(() => readdirSync(folder).map((name) => join(folder, name))) ?? [];
}

/** Null unless `path` is a text file of up to `maxBytes`. */
function textOf(path: string, maxBytes: number): string | null {
  const stats = unlessUnreadable(() => statSync(path, { throwIfNoEntry: false }));
  // The files of /proc claim to be empty, and reading one may block.
  if (!stats?.isFile() || stats.size === 0 || stats.size > maxBytes) return null;
  const bytes = unlessUnreadable(() => readFileSync(path));
  if (bytes === null) return null;
  try {
    const text = readText(bytes);
    return text.includes("\0") ? null : text;
  } catch (error) {
    if (!(error instanceof TextError)) throw error;
    // Java's properties are in Latin-1.
    return bytes.includes(0) ? null : bytes.toString("latin1").replaceAll("\r", "");
  }
}

/** The application cannot read such a file either. */
function unlessUnreadable<Result>(read: () => Result): Result | null {
  try {
    return read();
  } catch (error) {
    if (!isSystemError(error)) throw error;
    return null;
  }
}
