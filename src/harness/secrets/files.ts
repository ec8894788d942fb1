/** The files that an application's commands name, and which of them hold secrets. */
import { existsSync, readFileSync, statSync } from "node:fs";
import { basename, resolve } from "node:path";
import { parseEnv } from "node:util";
import type { App } from "../model/apps.ts";
import { namedWord, secretsIn } from "./find.ts";

const ENV_FILE = /^\.env(rc$|$|[._-])|\.env$/i;
const ENV_FILE_OPTION = /env[-_]?file|dotenv/i;
const ENV_FILE_MAX_BYTES = 2 ** 20;

interface NamedFile {
  /** The path as it was written. */
  readonly written: string;
  /** The absolute path. */
  readonly path: string;
  /** The option or the variable that has the path as its value; empty if there is none. */
  readonly option: string;
}

/** The words of an application's commands, and the values of its variables, that are paths of existing files. */
export function filesNamedBy({ dir, command = [], prepare = [], verify = [], env }: App): readonly NamedFile[] {
  const variables = Object.entries(env).map(([name, value]) =>
    value.startsWith("-") ? [value] : [`${name}=${value}`],
  );
  return [command, prepare, verify, ...variables]
    .flatMap((words) => words.map((word, i) => namedWord(word, words[i - 1])))
    .map(([option, value]) => {
      const written = value.replace(/^\{dir\}\//, "");
      return { option, written, path: resolve(dir, written) };
    })
    .filter(({ path }) => existsSync(path) && statSync(path).isFile());
}

export function isEnvFile(path: string, option: string): boolean {
  return ENV_FILE.test(basename(path)) || ENV_FILE_OPTION.test(option);
}

/** The secrets in the .env files that the application may load. Call it only with the user's consent. */
export function secretsInEnvFiles(app: App): readonly string[] {
  const named = filesNamedBy(app).flatMap(({ path, option }) => (isEnvFile(path, option) ? path : []));
  return [resolve(app.dir, ".env"), ...named].flatMap((path) => {
    try {
      const stats = statSync(path);
      return stats.isFile() && stats.size <= ENV_FILE_MAX_BYTES
        ? [...secretsIn(parseEnv(readFileSync(path, "utf8")))]
        : [];
    } catch {
      // The application cannot read the file either.
      return [];
    }
  });
}
