/** Records a worker thread's operations by passing them to the main thread, where `Merger` receives them. */
import type { DigestFields } from "../../model/calls.ts";
import type { Condition, ObservedKeyValue, UnexpectedField } from "../../model/history.ts";
import { HISTORY_LIMITS } from "../limits.ts";
import type { OperationLog, Responder } from "../recorder.ts";
import { TextTable, ValueTexts } from "../texts.ts";
import { CHARACTERS_PER_WORD, Entry, type RelayMemory, TEXT_CHARACTERS, TEXT_WORD } from "./entries.ts";
import { Ring } from "./ring.ts";

/**
 * Everything about a request is published before the request is sent, so a crash cannot hide a write. Everything about
 * a response is published at once, so the history file never gets a partial record.
 */
export class RelayedLog implements OperationLog {
  readonly #ring: Ring;
  readonly #nextId: Int32Array;
  /** Codes for foreign texts are this worker's own. The merger translates them, and reaches its limit first. */
  readonly #foreign = new TextTable(2 * HISTORY_LIMITS.texts);
  readonly #values = new ValueTexts(this.#foreign);
  #lastForeign = 0;
  /** The transactions in flight that expect their key not to exist. */
  readonly #expectingNone = new Set<number>();

  constructor({ ring, nextId }: RelayMemory) {
    this.#ring = new Ring(ring);
    this.#nextId = nextId;
  }

  foreign(text: string): number {
    const code = this.#foreign.code(text);
    if (code > this.#lastForeign) {
      this.#lastForeign = code;
      this.#addWithText(text, Entry.FOREIGN, 0);
    }
    return -1 - code;
  }

  valueText(code: number): string {
    return this.#values.text(code);
  }

  begin(phase: number, client: number, kind: number, key: number, intendedNs: number, startNs: number): number {
    // Take the id only when the ring has room: the merger cannot pass an id that is taken and not published.
    const at = this.#add(Entry.BEGIN, 0, phase, client, kind, key, intendedNs, startNs);
    const id = Atomics.add(this.#nextId, 0, 1);
    this.#ring.words[at + 1] = id;
    this.#ring.publish();
    return id;
  }

  condition(id: number, target: Condition["target"], equals: number): void {
    if (equals === 0) this.#expectingNone.add(id);
    this.#add(Entry.CONDITION, id, Number(target === "version"), equals);
    this.#ring.publish();
  }

  expectsNoKey(id: number): boolean {
    return this.#expectingNone.has(id);
  }

  lookBack(id: number, revision: number): void {
    this.#add(Entry.LOOK_BACK, id, revision);
    this.#ring.publish();
  }

  lookBackResult(id: number, endNs: number, revision: number, kv: ObservedKeyValue | null): void {
    this.#addWithText(JSON.stringify(kv), Entry.LOOK_BACK_RESULT, id, endNs, revision);
  }

  failComparison(id: number): void {
    this.#add(Entry.FAIL_COMPARISON, id);
  }

  setKey(id: number, key: number): void {
    this.#add(Entry.SET_KEY, id, key);
  }

  setLease(id: number, lease: string): void {
    this.#addWithText(lease, Entry.LEASE, id);
  }

  range(id: number, from: number, to: number, count: number, digest: number): void {
    this.#add(Entry.RANGE, id, from, to, count, digest);
  }

  rangeSums(id: number, sums: DigestFields): void {
    this.#add(Entry.RANGE_SUMS, id, ...sums);
  }

  unexpected(id: number, fields: readonly UnexpectedField[]): void {
    this.#addWithText(JSON.stringify(fields), Entry.UNEXPECTED, id);
  }

  /** Tells the main thread of a change that a response showed. Part of that response's record. */
  change(key: number, revision: number, isDeletion: boolean): void {
    this.#add(Entry.CHANGE, key, revision, Number(isDeletion));
  }

  completeGet(
    id: number,
    endNs: number,
    revision: number,
    value: number,
    createRevision: number,
    modRevision: number,
    version: number,
    present: boolean,
  ): void {
    this.#add(
      present ? Entry.GET : Entry.GET_NOTHING,
      id,
      endNs,
      revision,
      value,
      createRevision,
      modRevision,
      version,
    );
  }

  completePut(id: number, endNs: number, revision: number, replaced = -1): void {
    this.#add(Entry.PUT, id, endNs, revision, replaced);
  }

  completeDelete(id: number, endNs: number, revision: number, deleted: number): void {
    this.#add(Entry.DELETE, id, endNs, revision, deleted);
  }

  operationIdentity(id: number, { clusterId, memberId, raftTerm }: Responder, endNs: number): void {
    const at = this.#add(Entry.IDENTITY, id, endNs, raftTerm);
    this.#ring.bigWords[at + 4] = clusterId;
    this.#ring.bigWords[at + 5] = memberId;
    this.#end(id);
  }

  fail(id: number, endNs: number, outcome: "failed" | "unknown", reason: string): void {
    this.#addWithText(reason, outcome === "failed" ? Entry.FAILED : Entry.UNKNOWN, id, endNs);
    this.#end(id);
  }

  #end(id: number): void {
    if (this.#expectingNone.size > 0) this.#expectingNone.delete(id);
    this.#ring.publish();
  }

  #addWithText(text: string, type: number, a: number, b = 0, c = 0): void {
    for (let start = 0; start < text.length; start += TEXT_CHARACTERS) {
      const length = Math.min(TEXT_CHARACTERS, text.length - start);
      const first = (this.#add(Entry.TEXT, length) + TEXT_WORD) * CHARACTERS_PER_WORD;
      for (let i = 0; i < length; i++) this.#ring.characters[first + i] = text.charCodeAt(start + i);
    }
    this.#add(type, a, b, c);
  }

  #add(type: number, a: number, b = 0, c = 0, d = 0, e = 0, f = 0, g = 0): number {
    const at = this.#ring.append();
    const { words } = this.#ring;
    words[at] = type;
    words[at + 1] = a;
    words[at + 2] = b;
    words[at + 3] = c;
    words[at + 4] = d;
    words[at + 5] = e;
    words[at + 6] = f;
    words[at + 7] = g;
    return at;
  }
}
