/**
 * Reads the reports of Go's race detector and of the sanitizers (ASan, LSan, MSan, TSan, UBSan) from the lines of a
 * log. A report begins only at the start of a line, where no key, value or flag that a member quotes can stand.
 */

import { stripVTControlCharacters } from "node:util";
import type { ProcessExit } from "../host/managed-process.ts";
import { DATA_RACE } from "../model/failure.ts";
import { isLogEntry, withoutMajorVersion } from "./log-lines.ts";

export interface SanitizerReport {
  /** The kind of error and where it happened. It has no address or line number, so it is the same in every run. */
  readonly signature: string;
  /** The first lines of each section of the report, without the log entries that came between them. */
  readonly lines: readonly string[];
  /** Whether the sanitizer ends the process after such a report, unless it is told not to. */
  readonly isFatal: boolean;
}

const KEPT_LINES_MAX = 160;
/** A deep stack must leave room for the next: that of a race's other access, or of the call that freed the memory. */
const SECTION_LINES_MAX = 40;
const OMISSION = "  ...";
/** A report that has not ended after this many lines was cut short. */
const REPORT_LINES_MAX = 2000;
/** A race has two names, and both must fit into the site of a failure. */
const NAME_MAX_CHARACTERS = 65;
const FRAME_MAX_CHARACTERS = 2000;

const LEAK = "LeakSanitizer: memory leak";
/** Go writes the newline separately, so another thread's log entry may follow on the same line. */
const GO_HEADER = "WARNING: DATA RACE";
/** Without a process ID, TSan only warns about its own set-up. */
const THREAD_HEADER = /^WARNING: ThreadSanitizer: (.+) \(pid=\d+\)/;
const FATAL_HEADER = /^(?:==[\w.-]+)?==\d+== ?(?:ERROR|WARNING): (\w+Sanitizer): (.+)/;
/** LSan lists all leaks under one header, ordered by their sizes. Each is a report of its own. */
const LEAK_HEADER = /^Direct leak of \d+ byte\(s\) in \d+ object\(s\) allocated from:/;
const PLAIN_PATH = /[\w./+@~-]+/u;
/**
 * Other paths need a slash before their first space, an extension and a column. A timestamp lacks one of those, and so
 * does a log entry that only quotes a report.
 */
const SPACED_PATH = /(?![^/:]* )[\p{L}\w./~][\p{L}\p{M}\w./+@~(),& -]*\.[a-zA-Z][\w+]*(?=:\d+:\d)/u;
const UNDEFINED_HEADER = new RegExp(
  `^(${PLAIN_PATH.source}|${SPACED_PATH.source}):\\d+(?::\\d+)?: runtime error: (.+)`,
  "u",
);
const REPORT_END = /^(?:={18}$|SUMMARY: \w+Sanitizer: )/;
/** What Go prints last when it replaces the exit code 0, and no other, with 66. */
const GO_SUMMARY = /^Found \d+ data race\(s\)/;
/** What TSan and LSan print last when they replace an exit code, whichever that was. */
const NATIVE_SUMMARY = /^(?:ThreadSanitizer: reported \d+ warnings|SUMMARY: \w+Sanitizer: \d+ byte\(s\) leaked)/;
/** The exit codes after a report, if an option such as halt_on_error makes it fatal: of TSan and Go, and of UBSan. */
const THREAD_EXIT_CODE = 66;
const UNDEFINED_EXIT_CODE = 1;

const ACCESS = /^ *(?:previous )?(?:atomic )?(?:read|write) (?:at 0x|of size )/i;
const GO_FRAME = /^ {2}(\S.*)\(\)$/;
const NATIVE_FRAME = /^ +#\d+ (?:0x[0-9a-f]+ +(?:in )?)?(.+)/;
/**
 * Unrelated bugs meet in the same function of a standard library, so a signature names its caller. Go's is listed by
 * its top-level directories, because a store's module may have no dot in its name either.
 */
const GO_LIBRARY: ReadonlySet<string> = new Set(
  `archive bufio bytes cmp compress container context crypto database debug embed encoding errors expvar flag fmt go
  hash html image index internal io iter log maps math mime net os path plugin reflect regexp runtime slices sort
  strconv strings sync syscall testing text time unicode unique vendor weak`.split(/\s+/),
);
const NATIVE_LIBRARY =
  /^(?:__|<?(?:std|core|alloc)::|(?:malloc|calloc|realloc|free|new|delete|mem(?:cpy|move|set|cmp)|str(?:n?cpy|n?cmp|len|dup)|pthread_\w+)\b)/;
const SANITIZER_SOURCE = /libsanitizer\/|compiler-rt\/|\blib(?:[almt]|ub)san\.so|libclang_rt\./;

interface Frame {
  readonly name: string;
  readonly isLibrary: boolean;
}

/** A report whose end has not been read yet. */
interface OpenReport {
  readonly kind: string;
  readonly isFatal: boolean;
  readonly lines: string[];
  /** Those of a race's two accesses, or else the first stack. */
  readonly stacks: Frame[][];
  /** Whether the next frame belongs to the last of `stacks`. */
  isInStack: boolean;
  linesRead: number;
  /** The number of lines since the last empty one or the heading of an access, without log entries. */
  sectionLines: number;
}

/** Takes the lines of one log in order. */
export class SanitizerReports {
  #open: OpenReport | null = null;

  /** Returns the reports that this line completes. */
  add(given: string): readonly SanitizerReport[] {
    const line = given.includes("\x1b") ? stripVTControlCharacters(given) : given;
    const undefinedBehavior = undefinedBehaviorIn(line);
    if (undefinedBehavior !== null) return [undefinedBehavior];
    const opened = reportOpenedBy(line);
    if (opened !== null) {
      const isFirstLeak = opened.kind === LEAK && this.#open?.kind === LEAK && this.#open.stacks[0]?.length === 0;
      const earlier = isFirstLeak ? [] : this.end();
      this.#open = opened;
      return earlier;
    }
    const open = this.#open;
    if (open === null) return [];
    extend(open, line);
    return REPORT_END.test(line) || open.linesRead >= REPORT_LINES_MAX ? this.end() : [];
  }

  /** Call it at the end of the log. Returns the report that was cut short there, if any. */
  end(): readonly SanitizerReport[] {
    const open = this.#open;
    this.#open = null;
    return open === null ? [] : [{ signature: signatureOf(open), lines: open.lines, isFatal: open.isFatal }];
  }
}

/** The last report of `log`, if it is of a kind that ends the process; null otherwise. */
export function fatalReport(log: string): SanitizerReport | null {
  const last = lastReportIn(log);
  return last?.isFatal === true ? last : null;
}

/**
 * The report at which an option such as halt_on_error has ended the process; null if there is none. A quiet program
 * may die of something else long after its last report, so the exit must be that of the sanitizer too.
 */
export function haltingReport(log: string, { code, signal }: ProcessExit): SanitizerReport | null {
  const lastLine = stripVTControlCharacters(log.trimEnd().split("\n").at(-1) ?? "");
  // Leaks are reported because the process exits, and are never why it does.
  if (NATIVE_SUMMARY.test(lastLine)) return null;
  const isUndefined = UNDEFINED_HEADER.test(lastLine) || lastLine.startsWith("SUMMARY: UndefinedBehaviorSanitizer");
  if (!isUndefined && !REPORT_END.test(lastLine)) return null;
  const isOwnExit = signal === "SIGABRT" || code === (isUndefined ? UNDEFINED_EXIT_CODE : THREAD_EXIT_CODE);
  return isOwnExit ? lastReportIn(log) : null;
}

function lastReportIn(log: string): SanitizerReport | null {
  const reader = new SanitizerReports();
  const lines = log.trimEnd().split("\n");
  return [...lines.flatMap((line) => reader.add(line)), ...reader.end()].at(-1) ?? null;
}

/**
 * Whether a sanitizer sums up its reports in this line, as it does at a normal exit. TSan and LSan do so at a failed
 * one too, and hide its code, so their summary counts only if the process `wasAskedToExit`.
 */
export function isExitSummary(line: string, wasAskedToExit: boolean): boolean {
  const plain = stripVTControlCharacters(line);
  return GO_SUMMARY.test(plain) || (wasAskedToExit && NATIVE_SUMMARY.test(plain));
}

/** UBSan prints one line and by default no stack, so the file stands for the function. */
function undefinedBehaviorIn(line: string): SanitizerReport | null {
  const [, path, message = ""] = UNDEFINED_HEADER.exec(line) ?? [];
  if (path === undefined) return null;
  const error = message.replace(/: .*/, "").replace(/-?\b\d[\w.+-]*/g, "N");
  const signature = `UndefinedBehaviorSanitizer: ${clipped(error)} in ${clipped(path.replace(/.*\//, ""))}`;
  return { signature, lines: [line], isFatal: false };
}

function reportOpenedBy(line: string): OpenReport | null {
  const open = (kind: string, isFatal = false): OpenReport => {
    const isRace = kind === DATA_RACE;
    const stacks = isRace ? [] : [[]];
    return { kind, isFatal, lines: [line], stacks, isInStack: !isRace, linesRead: 1, sectionLines: 0 };
  };
  if (line.startsWith(GO_HEADER)) return open(DATA_RACE);
  if (LEAK_HEADER.test(line)) return open(LEAK);
  const [, warning] = THREAD_HEADER.exec(line) ?? [];
  if (warning !== undefined)
    return open(warning.startsWith(DATA_RACE) ? DATA_RACE : `ThreadSanitizer: ${errorName(warning)}`);
  const [, sanitizer, error] = FATAL_HEADER.exec(line) ?? [];
  if (error === undefined) return null;
  return error.startsWith("detected memory leaks") ? open(LEAK) : open(`${sanitizer}: ${errorName(error)}`, true);
}

/** "heap-use-after-free", without the addresses and sizes that follow. */
function errorName(text: string): string {
  return clipped(text.replace(/(?: on | \(|:| 0x|\{).*/, ""));
}

function extend(report: OpenReport, line: string): void {
  report.linesRead++;
  if (report.lines.length < KEPT_LINES_MAX && !isLogEntry(line)) quote(report, line);
  const { kind, stacks } = report;
  if (kind === DATA_RACE && stacks.length < 2 && ACCESS.test(line)) {
    stacks.push([]);
    report.isInStack = true;
    return;
  }
  const stack = stacks.at(-1);
  if (stack === undefined || !report.isInStack) return;
  // An access whose stack could not be restored has no frames, and must not get those of the next section.
  if (line === "") report.isInStack = kind !== DATA_RACE && stack.length === 0;
  const frame = frameIn(line.slice(0, FRAME_MAX_CHARACTERS));
  if (frame !== null) stack.push(frame);
}

function quote(report: OpenReport, line: string): void {
  const isBoundary = line === "" || ACCESS.test(line) || REPORT_END.test(line);
  report.sectionLines = isBoundary ? 0 : report.sectionLines + 1;
  if (report.sectionLines <= SECTION_LINES_MAX) report.lines.push(line);
  else if (report.sectionLines === SECTION_LINES_MAX + 1) report.lines.push(OMISSION);
}

function frameIn(line: string): Frame | null {
  const [, native] = NATIVE_FRAME.exec(line) ?? [];
  if (native !== undefined) {
    const name = nativeName(native);
    return { name, isLibrary: NATIVE_LIBRARY.test(name) || SANITIZER_SOURCE.test(native) };
  }
  const [, qualified] = GO_FRAME.exec(line) ?? [];
  if (qualified === undefined) return null;
  const path = qualified.replace(/\[.*\]/, "");
  const [root = ""] = path.split(path.includes("/") ? "/" : ".");
  return { name: withoutMajorVersion(path).replace(/.*\//, ""), isLibrary: GO_LIBRARY.has(root) };
}

/** The function without its return type and arguments. In a program without symbols, the program's name. */
function nativeName(frame: string): string {
  let text = frame.replace(/ \(BuildId: \w+\)$/, "");
  const [module = "", program = "??"] = /\((?:\S*\/)?([^\s/()]+)\+0x[0-9a-f]+\)$/.exec(text) ?? [];
  text = text.slice(0, text.length - module.length);
  for (let before = ""; before !== text;) {
    before = text;
    text = text.replace(/\([^()]*\)|(?<=\w)<[^<>]*>/g, "");
  }
  const words = text.split(" ").filter((word) => !/^(?:|const|<null>)$|\/|:\d+$|\.[a-z]{1,3}$/.test(word));
  // Rust ends a symbol with a hash, which changes from build to build.
  return words.at(-1)?.replace(/::h[0-9a-f]{16}$/, "") ?? program;
}

/**
 * Which access of a race comes first is chance, so they are sorted. Whether each reads or writes is left out, because
 * `count++` can race with either half of another.
 */
function signatureOf({ kind, stacks }: OpenReport): string {
  const frames = stacks.flatMap((stack) => stack.find(({ isLibrary }) => !isLibrary) ?? stack[0] ?? []);
  const [first, second] = frames.map(({ name }) => clipped(name)).sort();
  if (first === undefined) return kind;
  return second === undefined ? `${kind} in ${first}` : `${kind} between ${first} and ${second}`;
}

function clipped(name: string): string {
  return name.slice(0, NAME_MAX_CHARACTERS);
}
