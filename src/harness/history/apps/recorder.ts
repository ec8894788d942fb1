/** Turns what the instances of one application do and print into a bounded list of records. */
import type { AppChecks, AppRecord } from "../../model/app-checks.ts";
import { clip } from "../../model/format.ts";
import { type Fields, type LineLimits, LineSplitter, matcherOf, scalarText } from "./lines.ts";
import { detached, PrintedView, shortValue } from "./view.ts";

export interface AppLimits extends LineLimits {
  /** Per application: the lines that begin or end a hold. */
  readonly transitions: number;
  /** Per instance: the keys of its view. */
  readonly viewKeys: number;
  /** Per instance, and for the application's keys: the records that only the report uses. */
  readonly shown: number;
  readonly shownPerSecond: number;
}

export const APP_LIMITS: AppLimits = {
  lineBytes: 1 << 20,
  bytesPerSecond: 4 << 20,
  transitions: 20_000,
  viewKeys: 100_000,
  shown: 10_000,
  shownPerSecond: 50,
};

const TEXT_MAX_CHARACTERS = 300;

type Unstamped<Record> = Record extends unknown ? Omit<Record, "atNs" | "app"> : never;

interface Instance {
  readonly splitter: LineSplitter;
  readonly view: PrintedView | null;
  isRunning: boolean;
  isPaused: boolean;
  /** Its open holds, by the name of the lock. An application's only lock has no name. */
  readonly holds: Map<string | undefined, { readonly sinceNs: number; readonly token: string | undefined }>;
  droppedNs: number;
}

/** A line or a key as one line of bounded length, without control characters. */
export function displayText(text: string): string {
  return detached(clip(text, TEXT_MAX_CHARACTERS).replace(/\p{Cc}/gu, " "));
}

/** The value of a line's group or field. A long one is shortened in a way that keeps different values apart. */
function fieldText(fields: Fields, name: string | undefined): string | undefined {
  const text = name === undefined ? undefined : scalarText(fields(name));
  return text === undefined ? undefined : displayText(shortValue(text));
}

/** Lines are matched as they arrive, so a flood of other lines does not displace those that the checks need. */
export class AppRecorder {
  readonly records: AppRecord[] = [];
  readonly #app: AppChecks & { readonly name: string };
  readonly #nowNs: () => number;
  readonly #limits: AppLimits;
  readonly #from: ReturnType<typeof matcherOf>;
  readonly #until: ReturnType<typeof matcherOf>;
  readonly #instances = new Map<string, Instance>();
  readonly #shown = new Map<string, { total: number; second: number; inSecond: number }>();
  #lastHeldNs = 0;
  #transitions = 0;
  #omitted = 0;
  #hasEnded = false;

  constructor(app: AppChecks & { readonly name: string }, nowNs: () => number, limits: AppLimits = APP_LIMITS) {
    this.#app = app;
    this.#nowNs = nowNs;
    this.#limits = limits;
    this.#from = matcherOf(app.leads?.from);
    this.#until = matcherOf(app.leads?.until);
  }

  /** The instance that began its hold last, among those that are not frozen. */
  get holder(): string | null {
    const open = [...this.#instances].flatMap(([name, { holds, isPaused }]) =>
      isPaused ? [] : [...holds.values()].map(({ sinceNs }) => ({ name, sinceNs })),
    );
    return open.sort((a, b) => a.sinceNs - b.sinceNs).at(-1)?.name ?? null;
  }

  /** When a hold last ended, or else when the application started. */
  get lastHeldNs(): number {
    return this.#lastHeldNs || (this.records[0]?.atNs ?? 0);
  }

  /** The views of the running instances, by name. */
  get views(): ReadonlyMap<string, PrintedView> {
    return new Map(
      [...this.#instances].flatMap(([name, one]) => (one.isRunning && one.view ? [[name, one.view]] : [])),
    );
  }

  /** Adds a record that is not a line. Does nothing after `end`. */
  add(record: Unstamped<AppRecord>): void {
    if (record.kind === "key" && !this.#mayShow("")) return;
    if (record.kind === "paused" || record.kind === "resumed")
      this.#instance(record.instance).isPaused = record.kind === "paused";
    if (record.kind === "started" || record.kind === "exited") {
      const instance = this.#instance(record.instance);
      // An unfinished line may have been cut short, so it is shown but not matched.
      const rest = instance.splitter.rest();
      if (rest !== "") this.#show(record.instance, rest);
      Object.assign(instance, { isRunning: record.kind === "started", isPaused: false });
      this.#release(instance);
      instance.view?.restart(this.#nowNs());
    }
    if (!this.#hasEnded) this.records.push({ atNs: this.#nowNs(), app: this.#app.name, ...record });
  }

  output(name: string, chunk: Buffer): void {
    if (this.#hasEnded) return;
    const instance = this.#instance(name);
    const atNs = this.#nowNs();
    for (const line of instance.splitter.split(chunk, atNs)) {
      if (line === null) {
        if (instance.view !== null) instance.view.isIncomplete = true;
        this.#drop(name, instance);
        continue;
      }
      instance.view?.read(line, atNs);
      if (!this.#readHold(name, instance, line)) this.#show(name, line);
    }
  }

  end(): void {
    this.add({ kind: "ended", omitted: this.#omitted });
    this.#hasEnded = true;
  }

  /** Returns whether the line begins or ends a hold. A repeated line does neither. */
  #readHold(name: string, instance: Instance, line: string): boolean {
    const ending = this.#until(line);
    const fields = ending ?? this.#from(line);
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
    if (ending === null) {
      instance.holds.set(lock, { sinceNs: this.#nowNs(), token });
      this.add({ kind: "acquired", ...record, ...(token ? { token } : {}) });
    } else {
      this.#release(instance, lock);
      this.add({ kind: "released", ...record });
    }
    return true;
  }

  /** Ends the instance's hold of `lock`, or without it all of its holds. */
  #release({ holds }: Instance, lock?: string): void {
    if (holds.size > 0) this.#lastHeldNs = this.#nowNs();
    if (lock === undefined) holds.clear();
    else holds.delete(lock);
  }

  #drop(name: string, instance: Instance): void {
    // One record a second marks a flood, but an open hold must always be ended by one.
    if (instance.holds.size === 0 && this.#nowNs() - instance.droppedNs < 1e9) return;
    instance.droppedNs = this.#nowNs();
    this.#release(instance);
    this.add({ kind: "dropped", instance: name });
  }

  #show(instance: string, line: string): void {
    if (this.#mayShow(instance)) this.add({ kind: "line", instance, text: displayText(line) });
  }

  #mayShow(source: string): boolean {
    const second = Math.floor(this.#nowNs() / 1e9);
    const shown = this.#shown.get(source) ?? { total: 0, second, inSecond: 0 };
    this.#shown.set(source, shown);
    if (shown.second !== second) Object.assign(shown, { second, inSecond: 0 });
    const hasRoom = shown.total < this.#limits.shown && shown.inSecond++ < this.#limits.shownPerSecond;
    if (hasRoom) shown.total++;
    else this.#omitted++;
    return hasRoom;
  }

  #instance(name: string): Instance {
    const { view } = this.#app;
    const instance = this.#instances.get(name) ?? {
      splitter: new LineSplitter(this.#limits),
      view: view === undefined ? null : new PrintedView(view, this.#limits.viewKeys),
      isRunning: false,
      isPaused: false,
      holds: new Map(),
      droppedNs: Number.NEGATIVE_INFINITY,
    };
    this.#instances.set(name, instance);
    return instance;
  }
}
