/** Decides from the source of tests which share a process, and which have more to do in `thorough` or at night. */
import { existsSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";

/** Each loads and optimizes the harness anew, which takes seconds. Fewer would leave cores idle. */
const SHARED_PROCESSES = 6;
const FILES_PER_PROCESS_MIN = 10;

/** Changes that can outlast a test, and measurements of a whole process. Node itself undoes what `t.mock` changes. */
const NEEDS_OWN_PROCESS: readonly RegExp[] = [
  /^(?:\/\/| \*) Needs its own process\b/m,
  /\b(?:process\.env|globalThis|prototype)(?:\.\w+|\[[^\]]+\]) (?:\?\?)?= /,
  /\bdelete (?:process\.env|globalThis)\b/,
  /\b(?:Object|Reflect)\.(?:assign|set|defineProperty)\((?:process|globalThis)\b/,
  /\b(?:syncBuiltinESMExports|setFlagsFromString|process\.(?:chdir|umask|memoryUsage))\(/,
  /^import .*\bmock\b.* from "node:test"/m,
];

/** A helper is loaded once in a process, so its hooks would apply to only the first file that imports it. */
const TOP_LEVEL_HOOK = /^(?:before|after)(?:Each)?\(/m;
const RELATIVE_IMPORT = /^import (?!type )[^;]*?"(\.[^"]+\.ts)";/gm;

/** The text of a test file and of the helpers that it imports, directly or not, by path. */
function sourcesOf(file: string, sources = new Map<string, string>()): ReadonlyMap<string, string> {
  if (sources.has(file) || !file.startsWith("test/") || !existsSync(file)) return sources;
  const text = readFileSync(file, "utf8");
  sources.set(file, text);
  for (const [, specifier = ""] of text.matchAll(RELATIVE_IMPORT)) sourcesOf(join(dirname(file), specifier), sources);
  return sources;
}

/** Whether the tier `unit` runs only a part of the file's tests or random cases. */
export function hasQuickForm(file: string): boolean {
  return hasNightlyCases(file) || sourcesOf(file).has("test/support/effort.ts");
}

export function hasNightlyCases(file: string): boolean {
  return sourcesOf(file).has("test/support/nightly.ts");
}

function needsOwnProcess(file: string): boolean {
  return [...sourcesOf(file)].some(
    ([path, text]) =>
      NEEDS_OWN_PROCESS.some((pattern) => pattern.test(text)) || (path !== file && TOP_LEVEL_HOOK.test(text)),
  );
}

/**
 * Divides unit tests among processes. Neighbours stay together, because they import the same modules. The groups do not
 * depend on the machine, so a file that disturbs another does so everywhere.
 */
export function groupsOf(files: readonly string[]): readonly (readonly string[])[] {
  const alone = files.filter(needsOwnProcess);
  const sharing = files.filter((file) => !alone.includes(file));
  const groups: string[][] = [];
  const size = Math.max(FILES_PER_PROCESS_MIN, Math.ceil(sharing.length / SHARED_PROCESSES));
  while (sharing.length > 0) groups.push(sharing.splice(0, size));
  return [...groups, ...alone.map((file) => [file])];
}
