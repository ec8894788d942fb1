/** The copy of the store that one instance has printed, and its comparison with the store. */
import { createHash } from "node:crypto";
import type { View, ViewDifference } from "../../model/app-checks.ts";
import { clip } from "../../model/format.ts";
import { type Fields, matcherOf, objectOf, scalarText } from "./lines.ts";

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

/** Only the current state is kept, so the number of updates is not limited. */
export class PrintedView {
  /** Whether any line has reported a key with the prefix. */
  hasReported = false;
  /** An update was dropped or unreadable, and no snapshot has followed. */
  isIncomplete = false;
  /** When the instance last started. */
  startedNs = 0;
  readonly #prefix: string;
  readonly #keysMax: number;
  readonly #match: Readonly<Record<"put" | "delete" | "snapshot", (line: string) => Fields | null>>;
  /** `value` is undefined if the instance printed only the key. */
  readonly #entries = new Map<string, { readonly value: string | undefined; readonly atNs: number }>();

  constructor(view: View, keysMax: number) {
    this.#prefix = view.prefix;
    this.#keysMax = keysMax;
    this.#match = { put: matcherOf(view.put), delete: matcherOf(view.delete), snapshot: matcherOf(view.snapshot) };
  }

  read(line: string, atNs: number): void {
    const snapshot = this.#match.snapshot(line);
    if (snapshot !== null) {
      this.#entries.clear();
      const entries = objectOf(snapshot("entries") ?? {});
      this.isIncomplete = entries === null;
      for (const [key, value] of Object.entries(entries ?? {})) this.#put(key, value, atNs);
      return;
    }
    const deleted = this.#match.delete(line);
    const fields = deleted ?? this.#match.put(line);
    if (fields === null) return;
    const key = scalarText(fields("key"));
    if (key === undefined) this.isIncomplete = true;
    else if (deleted === null) this.#put(key, fields("value"), atNs);
    else this.#entries.delete(key);
  }

  restart(atNs: number): void {
    this.startedNs = atNs;
    this.#entries.clear();
    this.isIncomplete = false;
  }

  /** Those of `keys` (default: all) on which the view differs from the store. */
  differing(store: Listing, keys: Iterable<string> = new Set([...store.keys(), ...this.#entries.keys()])): string[] {
    return [...keys].filter((key) => {
      const [viewed, stored] = [this.#entries.get(key), store.get(key)];
      if (viewed === undefined || stored === undefined) return viewed !== stored;
      return viewed.value !== undefined && viewed.value !== stored.value;
    });
  }

  /** Describes the first few of the differing `keys`. */
  differences(store: Listing, keys: readonly string[]): readonly ViewDifference[] {
    return keys.slice(0, DIFFERENCES_MAX).map((key) => {
      const viewed = this.#entries.get(key);
      return {
        key: clip(key, KEY_MAX_CHARACTERS),
        viewed: viewed === undefined ? null : (viewed.value ?? ""),
        viewedNs: viewed?.atNs ?? null,
        stored: store.get(key)?.value ?? null,
      };
    });
  }

  #put(key: string, printed: unknown, atNs: number): void {
    if (!key.startsWith(this.#prefix)) return;
    this.hasReported = true;
    const value = scalarText(printed);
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
