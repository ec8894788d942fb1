/**
 * Decides whether an option such as `--junit` may replace the file that it names. Files are recognized by their content
 * and compared by their inode, so neither a link nor another spelling of a path makes a difference.
 */

import {
  type BigIntStats,
  closeSync,
  existsSync,
  fstatSync,
  openSync,
  readSync,
  realpathSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import { constants, gunzipSync } from "node:zlib";
import { parseDocument, visit } from "yaml";
import { TextReader } from "../../base/text.ts";
import { fileKindsOf } from "../../harness/plan/file-kind.ts";
import { PLAN_MAX_BYTES } from "../../harness/plan/text.ts";
import { historyFormatOf } from "../../harness/stored/import/formats.ts";
import { RUN_FILES } from "../../harness/stored/run-files.ts";
import { CommandError } from "./exit.ts";

/** The beginnings of the results that any release has written. Keep a pattern when its format changes. */
const OWN_RESULTS: readonly RegExp[] = [
  /^<\?xml [^>]*>\n<testsuites>\n<testsuite name="faultline /,
  /^### \S+ (PASS|FAIL|INCONCLUSIVE|REPRODUCED|FOUND|UNANSWERED): /,
  // The Markdown of 0.1.0, which had no status.
  /^### \S+ .*\n\n(.*, run `\d{8}-\d{6}-|\| {2}\|( plan \| target | {2})\| {2}\|\n)/,
  // Bencher's format, and perfdash's.
  /^\{(\}\n$|\n {2}"[^\n]+: [^\n]+": \{\n {4}"[^"]+": \{\n {6}"value": )/,
  /^\{\n {2}"version": "v1",\n {2}"dataItems": \[(\]\n\}\n$|[^\]]*"labels": \{\n +"Plan": )/,
];
/** Suite histories and journals, the findings of hunts, and the runs of bisections. */
const STORED_RECORD = /^\s*\{"(format|version)":\d+,"|^\{.*"night":"/;
/** A command line names a suite, which names a plan, which names a target file, which names a script. */
const NAMING_DEPTH = 3;

/** Whether writing to `file` loses nothing: it is absent, empty, a stream, or an earlier result. */
export function isExpendable(file: string): boolean {
  const stats = statOf(file);
  if (stats?.isFile() !== true || stats.size === 0n || redirectionTo(file) !== undefined) return true;
  const text = headOf(file);
  return OWN_RESULTS.some((pattern) => pattern.test(text));
}

/**
 * Throws `CommandError` if `file`, which the option `flag` names, must not be replaced. `inputs` are the values of the
 * command's other options and arguments.
 */
export function refuseToReplace(flag: string, file: string, inputs: readonly string[]): void {
  if (isExpendable(file)) return;
  const what = protectedKindOf(file) ?? (isInput(file, inputs) ? "an input of this command" : null);
  if (what !== null) throw new CommandError(`${flag} would replace ${file}, which is ${what}; name another file`);
}

/** Writes the file, or continues it if it is where `/dev/stdout` leads. Opening that again would empty a log. */
export function writeOutput(file: string, text: string): void {
  writeFileSync(redirectionTo(file) ?? file, text);
}

/** The descriptor of standard output or error, if it is redirected to this regular file. */
function redirectionTo(file: string): number | undefined {
  const stats = statOf(file);
  return stats?.isFile() ? [1, 2].find((fd) => isSameFile(stats, fstatSync(fd, { bigint: true }))) : undefined;
}

function isSameFile(a: BigIntStats | null, b: BigIntStats | null): boolean {
  return a !== null && a.dev === b?.dev && a.ino === b.ino;
}

/** The name of the run that `file` is the pack of. Null for any other file. */
export function packedRunOf(file: string): string | null {
  const run = parseDocument(headOf(file)).getIn(["x-evidence", "run"]);
  return typeof run === "string" ? run : null;
}

function protectedKindOf(file: string): string | null {
  if (packedRunOf(file) !== null) return "a pack";
  const text = headOf(file);
  if (STORED_RECORD.test(text)) return "a history of faultline's results";
  if (historyFormatOf(text) !== null) return "a history";
  const [kind] = fileKindsOf(outlineOf(text));
  if (kind !== undefined) return `a ${kind}`;
  return isInRun(realpathSync(file)) ? "a part of a run folder" : null;
}

/** The YAML's value, as far as it can be read: a plan with a syntax error is still a plan. */
function outlineOf(text: string): unknown {
  try {
    return parseDocument(text, { logLevel: "silent", merge: true }).toJS();
  } catch {
    // An alias lacks its anchor.
    return Object.fromEntries([...text.matchAll(/^(\w+):/gm)].map(([, key]) => [key, null]));
  }
}

function isInRun(path: string): boolean {
  const folder = dirname(path);
  if (folder === path) return false;
  const isRunFile = Object.values<string>(RUN_FILES).includes(basename(path));
  return (
    (isRunFile && [RUN_FILES.plan, RUN_FILES.planText].every((name) => existsSync(join(folder, name)))) ||
    isInRun(folder)
  );
}

/** Whether `file` is standard input, or is named by one of `words` or by a plan, suite or target file among them. */
function isInput(file: string, words: readonly string[]): boolean {
  const own = statOf(file);
  const isSame = (other: BigIntStats | null): boolean => isSameFile(own, other);
  const seen = new Set<string>();
  const names = (texts: readonly string[], folder: string, depth: number): boolean =>
    texts.flatMap(pathsIn).some((written) => {
      const path = resolve(folder, written);
      if (seen.has(path)) return false;
      seen.add(path);
      return isSame(statOf(path)) || (depth > 0 && names(settingsIn(path), dirname(path), depth - 1));
    });
  return isSame(fstatSync(0, { bigint: true })) || names(words, ".", NAMING_DEPTH);
}

/** A path may be a part of a value, as in `etcd=bin/etcd+instrumented,ts`. */
function pathsIn(text: string): readonly string[] {
  return [text, text.slice(text.indexOf("=") + 1), ...text.split(/[\s=,+]/)];
}

/** The strings in a plan, suite or target file. Any other file has none. */
function settingsIn(file: string): readonly string[] {
  const text = headOf(file);
  const strings: string[] = [];
  if (fileKindsOf(outlineOf(text)).length > 0)
    visit(parseDocument(text), { Scalar: (_, { value }) => void (typeof value === "string" && strings.push(value)) });
  return strings;
}

function statOf(path: string): BigIntStats | null {
  try {
    return statSync(path, { bigint: true });
  } catch {
    return null;
  }
}

/** The beginning of a regular file, decompressed and decoded as an input is. Empty if that is not text. */
function headOf(file: string): string {
  // Reading a pipe would consume it.
  if (statOf(file)?.isFile() !== true) return "";
  let descriptor: number | undefined;
  try {
    descriptor = openSync(file, "r");
    const buffer = Buffer.alloc(PLAN_MAX_BYTES);
    const head = buffer.subarray(0, readSync(descriptor, buffer));
    const isGzip = head[0] === 0x1f && head[1] === 0x8b;
    // gzip expands a thousandfold at most.
    const bytes = isGzip ? gunzipSync(head.subarray(0, 16 * 1024), { finishFlush: constants.Z_SYNC_FLUSH }) : head;
    const reader = new TextReader();
    return (
      reader.read(bytes.subarray(0, PLAN_MAX_BYTES)) + (bytes.length < PLAN_MAX_BYTES && !isGzip ? reader.end() : "")
    );
  } catch {
    return "";
  } finally {
    if (descriptor !== undefined) closeSync(descriptor);
  }
}
