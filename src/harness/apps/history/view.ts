/** The copy of the store that one instance has printed, and its comparison with the store. */
import { createHash } from "node:crypto";
import { clip } from "../../model/format.ts";
import { objectOf, scalarText } from "../../patterns/fields.ts";
import type { View, ViewDifference } from "../model/checks.ts";
import type { ViewMatch } from "./matches.ts";

const VALUE_MAX_CHARACTERS = 100;
const KEY_MAX_CHARACTERS = 1000;
const DIFFERENCES_MAX = 20;

/** The store's keys at one revision, with values as `shortValue` gives them. */
export type Listing = ReadonlyMap<string, { readonly value: string; readonly modRevision: number }>;

/** A value of bounded length that is equal only for equal values. */
export function shortValue(value: string): string {
  if (value.length <= VALUE_MAX_CHARACTERS) return detached(value);
  return detached(
    `${clip(value, VALUE_MAX_CHARACTERS)} ${createHash("sha256").update(value).digest("hex").slice(0, 16)}`,
  );
}

/** A copy of `text`. V8 keeps the whole of a string alive for as long as any slice of it. */
export function detached(text: string): string {
  return Buffer.from(text).toString();
}

/** Null if the view lacks the key, and undefined if the instance printed only the key. */
export type ViewedValue = string | null | undefined;

export function agrees(viewed: ViewedValue, stored: string | null): boolean {
  return viewed === undefined ? stored !== null : viewed === stored;
}

export interface ViewListener {
  /** The instance has reported its view. The `changed` keys had their former values until `unchangedUntilNs`. */
  reported(changed: readonly string[], atNs: number, unchangedUntilNs: number): void;
  /** The view is about to be lost with its process. */
  ended(atNs: number): void;
}

/** Only the current state is kept, so the number of updates is not limited. */
export class PrintedView {
  /** Whether any line has reported a key with the prefix. */
  hasReported = false;
  /** An update was dropped or unreadable, and no snapshot has followed. */
  isIncomplete = false;
  /** When the instance last started. */
  startedNs = 0;
  isRunning = false;
  /** When it first reported its view after that. */
  reportedNs: number | null = null;
  /** Whether any line has reported a value, rather than only a key. */
  hasValues = false;
  listener: ViewListener | undefined;
  /** When the last successful probe began. Null if the view is not probed. */
  #probedNs: number | null;
  /** The former values of the keys that the current line or probe has touched. */
  readonly #touched = new Map<string, ViewedValue>();
  /** The plan has `view.delete`, and no line has matched it. */
  #isDeleteUnmatched: boolean;
  /** The pattern that reports new keys, until a line has matched it. */
  #unmatched: "put" | "snapshot" | null;
  #snapshotLacksEntries = false;
  #formatHint: string | undefined;
  readonly #prefix: string;
  readonly #keysMax: number;
  /** `value` is undefined if the instance printed only the key. */
  readonly #entries = new Map<string, { readonly value: string | undefined; readonly atNs: number }>();

  constructor(view: View, keysMax: number, isProbed = false) {
    this.#probedNs = isProbed ? Number.NEGATIVE_INFINITY : null;
    this.#prefix = view.prefix;
    this.#keysMax = keysMax;
    this.#isDeleteUnmatched = view.delete !== undefined;
    this.#unmatched = view.put === undefined ? "snapshot" : "put";
  }

  /** Whether the format of the lines may be hiding keys, and no line has shown how. */
  get wantsHint(): boolean {
    return this.#unmatched !== null && this.#formatHint === undefined;
  }

  get(key: string): ViewedValue {
    const entry = this.#entries.get(key);
    return entry === undefined ? null : entry.value;
  }

  /** Until when the view is known to have been as it is. A probed one may have changed since its last probe began. */
  knownUntilNs(nowNs: number): number {
    return this.#probedNs ?? nowNs;
  }

  read(line: ViewMatch, atNs: number): void {
    if (this.#apply(line, atNs)) this.#report(atNs);
  }

  /** Replaces the view with what a probe has printed. */
  readProbe(lines: readonly ViewMatch[], startNs: number, atNs: number): void {
    this.#clear();
    for (const line of lines) this.#apply(line, atNs);
    this.#report(atNs);
    this.#probedNs = startNs;
  }

  /** Call for output that was not read. The listener learns at once, because a later snapshot would hide the gap. */
  lose(atNs: number): void {
    this.isIncomplete = true;
    this.listener?.reported([], atNs, this.knownUntilNs(atNs));
  }

  /** Call at each start and exit of the instance. */
  restart(atNs: number, isRunning = true): void {
    this.listener?.ended(atNs);
    this.isRunning = isRunning;
    this.startedNs = atNs;
    this.reportedNs = null;
    this.#entries.clear();
    this.isIncomplete = false;
  }

  /** Those of `keys` (default: all) on which the view differs from the store. */
  differing(store: Listing, keys: Iterable<string> = new Set([...store.keys(), ...this.#entries.keys()])): string[] {
    return [...keys].filter((key) => !agrees(this.get(key), store.get(key)?.value ?? null));
  }

  /** Describes the first few of the differing `keys`. */
  differences(store: Listing, keys: readonly string[]): readonly ViewDifference[] {
    return keys.slice(0, DIFFERENCES_MAX).map((key) => {
      const viewed = this.#entries.get(key);
      const isInBoth = viewed !== undefined && store.has(key);
      const hint = isInBoth ? undefined : this.hintFor(viewed === undefined ? "missing" : "surplus");
      return {
        key: clip(key, KEY_MAX_CHARACTERS),
        viewed: viewed === undefined ? null : (viewed.value ?? ""),
        viewedNs: viewed?.atNs ?? null,
        stored: store.get(key)?.value ?? null,
        ...(hint === undefined ? {} : { hint }),
      };
    });
  }

  /** Names a pattern that may be the reason why the view has a `surplus` key, or why a key is `missing` from it. */
  hintFor(symptom: "surplus" | "missing"): string | undefined {
    if (symptom === "surplus") return this.#isDeleteUnmatched ? "no line matched `view.delete`" : undefined;
    if (this.#snapshotLacksEntries) return "`view.snapshot` matched a line without `entries`, which empties the view";
    return this.#formatHint;
  }

  /** Returns whether the line is about the view. */
  #apply(line: ViewMatch, atNs: number): boolean {
    const { snapshot, delete: deleted, put, formatHint } = line;
    if (this.#unmatched !== null && line[this.#unmatched] !== null) this.#unmatched = null;
    if (snapshot !== null) {
      this.#clear();
      const entries = objectOf(snapshot("entries") ?? {});
      this.isIncomplete = entries === null;
      this.#snapshotLacksEntries = snapshot("entries") === undefined;
      for (const [key, value] of Object.entries(entries ?? {})) this.#put(key, value, atNs);
      return true;
    }
    const fields = deleted ?? put;
    if (fields === null) {
      this.#formatHint ??= formatHint;
      return false;
    }
    if (deleted !== null) this.#isDeleteUnmatched = false;
    const key = scalarText(fields("key"));
    if (key === undefined) this.isIncomplete = true;
    else if (deleted === null) this.#put(key, fields("value"), atNs);
    else this.#delete(key);
    return key === undefined || key.startsWith(this.#prefix);
  }

  #report(atNs: number): void {
    const changed = [...this.#touched].flatMap(([key, former]) => (this.get(key) === former ? [] : detached(key)));
    this.#touched.clear();
    this.reportedNs ??= atNs;
    this.listener?.reported(changed, atNs, this.knownUntilNs(atNs));
  }

  #touch(key: string): void {
    if (!this.#touched.has(key)) this.#touched.set(key, this.get(key));
  }

  #clear(): void {
    for (const key of this.#entries.keys()) this.#delete(key);
    this.isIncomplete = false;
  }

  #delete(key: string): void {
    if (this.#entries.has(key)) this.#touch(key);
    this.#entries.delete(key);
  }

  #put(key: string, printed: unknown, atNs: number): void {
    if (!key.startsWith(this.#prefix)) return;
    this.hasReported = true;
    this.#touch(key);
    const value = scalarText(printed);
    this.hasValues ||= value !== undefined;
    // An object or a rounded integer cannot be compared with the stored text, and must not count as equal.
    const isUnreadable = value === undefined && printed !== undefined && printed !== null;
    if (
      isUnreadable ||
      key.length > KEY_MAX_CHARACTERS ||
      (this.#entries.size >= this.#keysMax && !this.#entries.has(key))
    )
      this.isIncomplete = true;
    else this.#entries.set(detached(key), { value: value === undefined ? value : shortValue(value), atNs });
  }
}
