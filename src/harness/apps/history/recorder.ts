/** Turns what the instances of one application do and print into a bounded list of records. */

import { clip } from "../../model/format.ts";
import { objectOf, scalarText } from "../../patterns/fields.ts";
import type { Pattern } from "../../patterns/search.ts";
import { type AppChecks, type AppRecord, RULES_REVISION } from "../model/checks.ts";
import { Arrivals, type SearchLines } from "./arrivals.ts";
import { type LineLimits, LineSplitter } from "./lines.ts";
import type { AppProcess, Fields, LeadsMatch, Line, MatchedLine } from "./matches.ts";
import { detached, PrintedView, shortValue } from "./view.ts";

export interface AppLimits extends LineLimits {
  /** Per application: the lines that begin or end a hold. */
  readonly transitions: number;
  /** Per instance: the keys of its view. */
  readonly viewKeys: number;
  /** Per instance, and for the application's keys: the records that only the report uses. */
  readonly shown: number;
  readonly shownPerSecond: number;
  /** Per application: the output that waits to be searched. */
  readonly backlogBytes: number;
}

export const APP_LIMITS: AppLimits = {
  lineBytes: 1 << 20,
  bytesPerSecond: 4 << 20,
  transitions: 20_000,
  viewKeys: 100_000,
  shown: 10_000,
  shownPerSecond: 50,
  backlogBytes: 32 << 20,
};

const TEXT_MAX_CHARACTERS = 300;
/** A stored value is recorded so that its parts can be withheld where the application prints them. */
const VALUE_MAX_CHARACTERS = 2000;

type Unstamped<Record> = Record extends unknown ? Omit<Record, "atNs" | "app"> : never;

/** How a command ended. `code` is null if it did not run to its end, and `output` then says why. */
export interface CommandResult {
  readonly startNs: number;
  readonly code: number | null;
  readonly output: string;
}

/** A hold that consecutive probes have shown, from the end of the first to the start of the last. */
interface Sighting {
  readonly token: string | undefined;
  readonly startNs: number;
  readonly endNs: number;
}

interface LeadsLine {
  readonly text: string;
  readonly leads: LeadsMatch;
}

interface RecorderContext {
  readonly nowNs: () => number;
  readonly search: SearchLines;
  /** Called once for each pattern that times out. */
  readonly onTimedOut: (pattern: Pattern) => void;
}

interface Instance {
  readonly splitter: LineSplitter;
  readonly view: PrintedView | null;
  isRunning: boolean;
  isPaused: boolean;
  /** Its open holds, by the name of the lock. An application's only lock has no name. */
  readonly holds: Map<string | undefined, { readonly sinceNs: number; readonly token: string | undefined }>;
  droppedNs: number;
  /** Its latest output, if a limit has left that without a record. It gets one at an exit, whose cause it may name. */
  unrecordedEnd: { readonly line: string } | "dropped" | null;
  /** Like the splitter, it changes as soon as a start arrives. */
  process: AppProcess;
  startedNs: number;
  pausedNs: number;
  /** What its last probe showed, by the name of the lock. */
  readonly sightings: Map<string | undefined, Sighting>;
  /** The lines of its last probe, or why that failed. */
  probeLines: ReadonlySet<string>;
  /** When its last successful probe began; null if it has answered none. */
  answeredNs: number | null;
}

/** A line or a key as one line of bounded length, without control characters. */
export function displayText(text: string): string {
  return boundedLine(text, TEXT_MAX_CHARACTERS);
}

/** Like `displayText`, for a value that an application has stored. */
export function storedText(value: string): string {
  return boundedLine(value, VALUE_MAX_CHARACTERS);
}

function boundedLine(text: string, maxCharacters: number): string {
  return detached(clip(text, maxCharacters).replace(/\p{Cc}/gu, " "));
}

/** Describes a command that did not exit with 0, as the predicate of a sentence. */
export function failureText({ code, output }: CommandResult): string {
  const last = displayText(output.trim().split("\n").at(-1) ?? "");
  return `${code === null ? "did not finish" : `exited with code ${code}`}${last === "" ? "" : `: ${last}`}`;
}

/** The value of a line's group or field. A long one is shortened in a way that keeps different values apart. */
function fieldText(fields: Fields, name: string | undefined): string | undefined {
  const text = name === undefined ? undefined : scalarText(fields(name));
  return text === undefined ? undefined : displayText(shortValue(text));
}

/** The lines of a probe's answer. An indented JSON object is one line, unless a pattern is written for plain lines. */
function answerLines(output: string, { leads, view }: AppChecks): readonly string[] {
  const lines = output.split(/\r?\n/).filter((line) => line !== "");
  const patterns = [leads?.from, leads?.until, view?.put, view?.delete, view?.snapshot];
  const isOneObject = patterns.every((pattern) => typeof pattern !== "string") && objectOf(output) !== null;
  return isOneObject ? [lines.map((line) => line.trim()).join(" ")] : lines;
}

/**
 * Lines are matched during the run, so a flood of other lines does not displace those that the checks need. The state
 * and the records lag while that happens; see `caughtUp`.
 */
export class AppRecorder {
  readonly records: AppRecord[] = [];
  readonly #app: AppChecks & { readonly name: string };
  readonly #nowNs: () => number;
  readonly #limits: AppLimits;
  readonly #arrivals: Arrivals;
  readonly #instances = new Map<string, Instance>();
  readonly #shown = new Map<string, { total: number; second: number; inSecond: number }>();
  /** The keys of the patterns that have timed out. */
  readonly #timedOut = new Set<string>();
  /** When the line or event arrived that is being handled. */
  #atNs = 0;
  #transitions = 0;
  #omitted = 0;
  #whyNoHold: string | undefined;
  #hasEnded = false;

  constructor(
    app: AppChecks & { readonly name: string },
    { nowNs, search, onTimedOut }: RecorderContext,
    limits: AppLimits = APP_LIMITS,
  ) {
    this.#app = app;
    this.#nowNs = nowNs;
    this.#limits = limits;
    this.#arrivals = new Arrivals({
      app,
      search,
      backlogBytes: limits.backlogBytes,
      onTimedOut: (pattern) => {
        if (!this.#hasEnded && !this.#timedOut.has(pattern.key)) onTimedOut(pattern);
        this.#timedOut.add(pattern.key);
      },
    });
  }

  /** The instance that began its hold last, among those that are not frozen, by all that has arrived so far. */
  async holder(): Promise<string | null> {
    await this.caughtUp();
    const open = [...this.#instances].flatMap(([name, { holds, isPaused }]) =>
      isPaused ? [] : [...holds.values()].map(({ sinceNs }) => ({ name, sinceNs })),
    );
    return open.sort((a, b) => a.sinceNs - b.sinceNs).at(-1)?.name ?? null;
  }

  /** The views of the running instances, by name. */
  get views(): ReadonlyMap<string, PrintedView> {
    return new Map(
      [...this.#instances].flatMap(([name, one]) => (one.isRunning && one.view ? [[name, one.view]] : [])),
    );
  }

  /** Only for an application with `view`. */
  viewOf(name: string): PrintedView {
    return this.#instance(name).view as PrintedView;
  }

  isReady(name: string): boolean {
    return this.#instance(name).process.isReady;
  }

  /** Whether a pattern of this setting has timed out, so that further lines will tell nothing about it. */
  hasTimedOut(setting: "ready" | "leads" | "view"): boolean {
    return this.#timedOut.keys().some((key) => key.startsWith(`${setting}.`));
  }

  /** Calls `handle` with the present time, once all that has arrived so far has been recorded, and nothing later. */
  inOrder(handle: (atNs: number) => void): void {
    this.#arrive([], () => handle(this.#atNs));
  }

  /** Resolves when all that has arrived so far has been recorded. */
  caughtUp(): Promise<void> {
    return new Promise((resolve) => this.inOrder(() => resolve()));
  }

  /** Whether the instance is running and not frozen. */
  isActive(name: string): boolean {
    const { isRunning, isPaused } = this.#instance(name);
    return isRunning && !isPaused;
  }

  /** Whether the instance has probes, has been running since `sinceNs`, and answered none that began from then on. */
  isSilentSince(name: string, sinceNs: number): boolean {
    const { startedNs, answeredNs } = this.#instance(name);
    if (this.#app.probe === undefined || !this.isActive(name) || startedNs > sinceNs) return false;
    return answeredNs === null || answeredNs < sinceNs;
  }

  /** Adds a record that is not a line. Does nothing after `end`. */
  add(record: Unstamped<AppRecord>): void {
    if (record.kind !== "started" && record.kind !== "exited") {
      this.inOrder(() => this.#record(record));
      return;
    }
    const instance = this.#instance(record.instance);
    const rest = instance.splitter.rest();
    if (record.kind === "started") instance.process = { isReady: false };
    this.inOrder((atNs) => {
      // An unfinished line may have been cut short, so it is shown but not matched.
      if (rest !== "") this.#show(record.instance, rest);
      this.#recordEnd(record.instance, instance);
      Object.assign(instance, { isRunning: record.kind === "started", isPaused: false });
      if (record.kind === "started") instance.startedNs = atNs;
      this.#endSightings(record.instance, instance);
      this.#release(instance);
      instance.view?.restart(atNs, instance.isRunning);
      this.#record(record);
    });
  }

  output(name: string, chunk: Buffer): void {
    if (this.#hasEnded) return;
    const instance = this.#instance(name);
    const { splitter, process } = instance;
    const texts = [...splitter.split(chunk, this.#nowNs())];
    const whole = texts.filter((text) => text !== null);
    this.#arrive(this.#linesOf(whole, instance, process), (lines) => {
      if (this.#hasEnded) return;
      process.isReady ||= lines.some(({ isReady }) => isReady);
      let next = 0;
      for (const text of texts)
        if (this.#app.probe !== undefined) {
          if (text !== null) this.#show(name, text);
        } else if (text === null) this.#discard(name, instance);
        else this.#readLine(name, instance, lines[next++] as MatchedLine);
    });
  }

  /** Marks the instance's holds and view as unknown, unless a probe reports them. */
  outputLost(name: string): void {
    if (this.#app.probe === undefined) this.inOrder(() => this.#discard(name, this.#instance(name)));
  }

  /** Reads the result of a probe that has just ended. */
  probed(name: string, result: CommandResult): void {
    const instance = this.#instance(name);
    const { startNs, code, output } = result;
    const isTooLong = Buffer.byteLength(output) > this.#limits.lineBytes;
    const texts = code === 0 && !isTooLong ? answerLines(output, this.#app) : [];
    this.#arrive(this.#linesOf(texts, instance, null), (lines) => {
      // The answer may be that of a former process, and a frozen one cannot answer.
      const isOutdated = !instance.isRunning || startNs < instance.startedNs;
      if (this.#hasEnded || isOutdated || (code !== 0 && startNs <= instance.pausedNs)) return;
      if (isTooLong) this.#discard(name, instance);
      else this.#readProbe(name, instance, lines, result);
    });
  }

  /** The records are complete once they have caught up with this call. */
  end(): void {
    this.inOrder(() => this.#end());
  }

  #linesOf(texts: readonly string[], { view }: Instance, process: AppProcess | null): readonly Line[] {
    const wantsHint = { leads: this.#wantsHint(), view: view?.wantsHint === true };
    return texts.map((text) => ({ text, process, wantsHint }));
  }

  #arrive(lines: readonly Line[], handle: (matched: readonly MatchedLine[]) => void): void {
    this.#arrivals.add({
      atNs: this.#nowNs(),
      lines,
      handle: (atNs, matched) => {
        this.#atNs = atNs;
        handle(matched);
      },
    });
  }

  #record(record: Unstamped<AppRecord>): void {
    if (record.kind === "key" && !this.#mayShow("")) return;
    if (record.kind === "paused" || record.kind === "resumed")
      this.#instance(record.instance).isPaused = record.kind === "paused";
    if (record.kind === "paused") this.#instance(record.instance).pausedNs = this.#atNs;
    if (!this.#hasEnded) this.records.push({ atNs: this.#atNs, app: this.#app.name, ...record });
  }

  /** A line that was not searched may have said anything, so it is like one that was discarded. */
  #readLine(name: string, instance: Instance, { text, leads, view }: MatchedLine): void {
    if (view === null) instance.view?.lose(this.#atNs);
    else instance.view?.read(view, this.#atNs);
    if (leads === null) this.#drop(name, instance);
    else this.#noteWhyNoHold(leads);
    if (leads === null || !this.#readHold(name, instance, text, leads)) this.#show(name, text);
  }

  #readProbe(name: string, instance: Instance, lines: readonly MatchedLine[], result: CommandResult): void {
    const { startNs, code } = result;
    const shown = code === 0 ? lines.map(({ text }) => text) : [failureText(result)];
    for (const line of shown) if (!instance.probeLines.has(line)) this.#show(name, `probe: ${line}`);
    instance.probeLines = new Set(shown);
    if (code === 0) instance.answeredNs = startNs;
    const ofView = lines.flatMap(({ view }) => view ?? []);
    if (ofView.length < lines.length) instance.view?.lose(this.#atNs);
    else if (code === 0) instance.view?.readProbe(ofView, startNs, this.#atNs);
    const ofLeads = lines.flatMap(({ text, leads }) => (leads === null ? [] : { text, leads }));
    if (ofLeads.length < lines.length) this.#drop(name, instance);
    else this.#readProbedHolds(name, instance, ofLeads, result);
  }

  #end(): void {
    for (const [name, instance] of this.#app.probe === undefined ? [] : this.#instances) {
      this.#endSightings(name, instance);
      const [failure = "did not finish"] = instance.probeLines;
      if (instance.answeredNs === null)
        this.#record({ kind: "not-probed", instance: name, reason: `answered no probe (the last ${failure})` });
    }
    const whyNoHold = this.#transitions === 0 ? this.#whyNoHold : undefined;
    this.#record({
      kind: "ended",
      omitted: this.#omitted,
      revision: RULES_REVISION,
      ...(whyNoHold === undefined ? {} : { whyNoHold }),
    });
    this.#hasEnded = true;
  }

  /** Whether there has been neither a hold nor a reason for that. */
  #wantsHint(): boolean {
    return this.#transitions === 0 && this.#whyNoHold === undefined;
  }

  #noteWhyNoHold({ from, until, formatHint }: LeadsMatch): void {
    if (!this.#wantsHint()) return;
    if (from === null) this.#whyNoHold = formatHint;
    else if (until !== null) this.#whyNoHold = "a line also matched `leads.until`, which takes precedence";
  }

  /** Returns whether the line begins or ends a hold. A repeated line does neither. */
  #readHold(name: string, instance: Instance, line: string, { from, until: ending }: LeadsMatch): boolean {
    const fields = ending ?? from;
    if (fields === null) return false;
    const token = fieldText(fields, this.#app.leads?.token);
    const lock = fieldText(fields, this.#app.leads?.lock);
    const open = instance.holds.get(lock);
    const endsNothing = lock === undefined ? instance.holds.size === 0 : open === undefined;
    const beginsNothing = open !== undefined && (token === undefined || token === open.token);
    if (ending === null ? beginsNothing : endsNothing) return false;
    if (this.#transitions++ >= this.#limits.transitions) {
      this.#drop(name, instance);
      return false;
    }
    const record = { instance: name, text: displayText(line), ...(lock === undefined ? {} : { lock }) };
    instance.unrecordedEnd = null;
    if (ending === null) {
      instance.holds.set(lock, { sinceNs: this.#atNs, token });
      this.#record({ kind: "acquired", ...record, ...(token ? { token } : {}) });
    } else {
      this.#release(instance, lock);
      this.#record({ kind: "released", ...record });
    }
    return true;
  }

  /** A hold begins with the second probe in a row that shows it, and ends with the first that does not. */
  #readProbedHolds(
    name: string,
    instance: Instance,
    lines: readonly LeadsLine[],
    { startNs, code }: CommandResult,
  ): void {
    const shown = new Map<string | undefined, LeadsLine & { readonly token: string | undefined }>();
    for (const line of lines) {
      this.#noteWhyNoHold(line.leads);
      const { from, until } = line.leads;
      if (from !== null && until === null)
        shown.set(fieldText(from, this.#app.leads?.lock), { ...line, token: fieldText(from, this.#app.leads?.token) });
    }
    for (const [lock, { token }] of instance.sightings) {
      if (shown.has(lock) && shown.get(lock)?.token === token) continue;
      this.#endSightings(name, instance, [lock]);
      if (!instance.holds.has(lock)) continue;
      this.#release(instance, lock);
      this.#record({
        kind: "released",
        instance: name,
        ...(code === 0 ? { text: "a probe did not show it" } : { text: "a probe failed", probeFailed: true }),
        ...(lock === undefined ? {} : { lock }),
      });
    }
    for (const [lock, { text, leads, token }] of shown) {
      const earlier = instance.sightings.get(lock);
      instance.sightings.set(lock, { token, startNs: earlier?.startNs ?? this.#atNs, endNs: startNs });
      if (earlier !== undefined) this.#readHold(name, instance, text, leads);
    }
  }

  /** Records for how long probes have shown the holds of `locks`, which are about to end. Default: all. */
  #endSightings(
    name: string,
    { sightings, holds }: Instance,
    locks: readonly (string | undefined)[] = [...sightings.keys()],
  ): void {
    for (const lock of locks) {
      const { startNs, endNs } = sightings.get(lock) as Sighting;
      sightings.delete(lock);
      if (holds.has(lock))
        this.#record({ kind: "hold-probed", instance: name, startNs, endNs, ...(lock === undefined ? {} : { lock }) });
    }
  }

  /** Ends the instance's hold of `lock`, or without it all of its holds. */
  #release({ holds }: Instance, lock?: string): void {
    if (lock === undefined) holds.clear();
    else holds.delete(lock);
  }

  #discard(name: string, instance: Instance): void {
    instance.view?.lose(this.#atNs);
    this.#drop(name, instance);
  }

  #drop(name: string, instance: Instance): void {
    this.#endSightings(name, instance);
    // One record a second marks a flood, but an open hold must always be ended by one.
    const isMarked = instance.holds.size === 0 && this.#atNs - instance.droppedNs < 1e9;
    instance.unrecordedEnd = isMarked ? "dropped" : null;
    if (isMarked) return;
    instance.droppedNs = this.#atNs;
    this.#release(instance);
    this.#record({ kind: "dropped", instance: name });
  }

  #recordEnd(name: string, instance: Instance): void {
    const end = instance.unrecordedEnd;
    instance.unrecordedEnd = null;
    if (end === "dropped") this.#record({ kind: "dropped", instance: name });
    else if (end !== null) {
      this.#omitted--;
      this.#record({ kind: "line", instance: name, text: displayText(end.line) });
    }
  }

  #show(instance: string, line: string): void {
    const isShown = this.#mayShow(instance);
    if (isShown) this.#record({ kind: "line", instance, text: displayText(line) });
    if (line.trim() !== "") this.#instance(instance).unrecordedEnd = isShown ? null : { line };
  }

  #mayShow(source: string): boolean {
    const second = Math.floor(this.#atNs / 1e9);
    const shown = this.#shown.get(source) ?? { total: 0, second, inSecond: 0 };
    this.#shown.set(source, shown);
    if (shown.second !== second) Object.assign(shown, { second, inSecond: 0 });
    const hasRoom = shown.total < this.#limits.shown && shown.inSecond++ < this.#limits.shownPerSecond;
    if (hasRoom) shown.total++;
    else this.#omitted++;
    return hasRoom;
  }

  #instance(name: string): Instance {
    const { view, probe } = this.#app;
    const instance = this.#instances.get(name) ?? {
      splitter: new LineSplitter(this.#limits),
      view: view === undefined ? null : new PrintedView(view, this.#limits.viewKeys, probe !== undefined),
      isRunning: false,
      isPaused: false,
      holds: new Map(),
      droppedNs: Number.NEGATIVE_INFINITY,
      unrecordedEnd: null,
      process: { isReady: false },
      startedNs: 0,
      pausedNs: Number.NEGATIVE_INFINITY,
      sightings: new Map(),
      probeLines: new Set<string>(),
      answeredNs: null,
    };
    this.#instances.set(name, instance);
    return instance;
  }
}
