/** Merges the operations of several worker threads into one recorder, in the order of their ids. */

import { assert } from "../../../base/assert.ts";
import { OPERATION_CLASSES } from "../../model/operations.ts";
import type { Handover, Recorder } from "../recorder.ts";
import { TOO_MANY_TEXTS } from "../texts.ts";
import { CHARACTERS_PER_WORD, Entry, type RelayMemory, TEXT_WORD } from "./entries.ts";
import { newRingMemory, Ring } from "./ring.ts";

const GET = OPERATION_CLASSES.indexOf("get-linearizable");

interface MergerOptions {
  readonly recorder: Recorder;
  readonly workers: number;
  /** Receives the changes that the workers pass to `RelayedLog.change`. */
  readonly onChange: (key: number, revision: number, isDeletion: boolean) => void;
  /** The size of each worker's ring, a power of two. Default: 131,072. */
  readonly ringEntries?: number;
}

interface Source {
  readonly ring: Ring;
  /** The worker's foreign texts by its codes. The first is the placeholder for too many. */
  readonly foreign: string[];
  /** The pieces of a text that have been read so far. */
  text: string;
}

/**
 * Workers read the clock, take an id from a shared counter, and then send. Two of them can take their ids in the other
 * order than they read the clock, so a start time is raised to that of the previous id. That moment still precedes the
 * request, which keeps the history both sound and in start order. The same goes for an epoch that ends in between.
 */
export class Merger {
  /** For each worker's `RelayedLog`. */
  readonly memories: readonly RelayMemory[];
  /** The number of merged operations by outcome, and of those without one yet. */
  readonly tally = { ok: 0, failed: 0, unknown: 0, inFlight: 0 };
  readonly #options: MergerOptions;
  readonly #sources: readonly Source[];
  readonly #nextId = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));
  #phase: { readonly index: number; readonly firstId: number; readonly handover: Handover } | null = null;
  #lastStartNs = 0;

  constructor(options: MergerOptions) {
    const { workers, ringEntries } = options;
    this.#options = options;
    const memory = (): RelayMemory => ({ ring: newRingMemory(ringEntries), nextId: this.#nextId });
    this.memories = Array.from({ length: workers }, memory);
    this.#sources = this.memories.map(({ ring }) => ({ ring: new Ring(ring), foreign: [TOO_MANY_TEXTS], text: "" }));
  }

  /** Lets the workers, and only them, start operations in the phase with this index, until `end` or `abandon`. */
  begin(index: number, startNs: number): void {
    const { recorder } = this.#options;
    const firstId = recorder.operations.length;
    Atomics.store(this.#nextId, 0, firstId);
    this.#lastStartNs = startNs;
    this.#phase = { index, firstId, handover: recorder.handOver(() => Atomics.load(this.#nextId, 0)) };
  }

  /** Records what the workers have published, as far as the ids have no gap. */
  merge(): void {
    for (const { ring } of this.#sources) ring.refresh();
    for (let hasMoved = true; hasMoved;) {
      hasMoved = false;
      for (const source of this.#sources) if (this.#read(source)) hasMoved = true;
    }
    for (const { ring } of this.#sources) ring.release();
  }

  /** Ends the phase, after every worker has finished its operations. */
  end(): void {
    this.merge();
    assert(this.tally.inFlight === 0 && !this.#options.recorder.isBehind, "the workers have finished");
    this.#phase?.handover.takeBack();
    this.#phase = null;
  }

  /** Ends the phase after every worker has exited, some perhaps in the middle of an operation. */
  abandon(nowNs: number, reason: string): void {
    if (this.#phase === null) return;
    const { recorder } = this.#options;
    const { index, firstId } = this.#phase;
    // An id that was never published belongs to a request that was never sent. A failed read holds its place.
    for (this.merge(); recorder.isBehind; this.merge())
      this.#fail(this.#begin(index, 0, GET, 0, 0, 0), 0, "failed", reason);
    for (let id = Math.max(firstId, recorder.operations.firstRow); id < recorder.operations.length; id++)
      if (recorder.operations.isOpen(id)) this.#fail(id, nowNs, "unknown", reason);
    this.end();
  }

  /** Reads up to the first operation that must wait for another worker's. Returns whether it read anything. */
  #read(source: Source): boolean {
    const { ring } = source;
    const { operations } = this.#options.recorder;
    let hasRead = false;
    for (let at = ring.peek(); at >= 0; at = ring.peek()) {
      if (ring.words[at] === Entry.BEGIN && ring.words[at + 1] !== operations.length) break;
      if ((ring.words[at] as number) < Entry.TEXT) this.#applyNumbers(source, at);
      else this.#applyText(source, at);
      ring.advance();
      hasRead = true;
    }
    return hasRead;
  }

  #applyNumbers(source: Source, at: number): void {
    const { recorder, onChange } = this.#options;
    const { words, bigWords } = source.ring;
    const type = words[at];
    const id = (words[at + 1] as number) | 0;
    const a = words[at + 2] as number;
    const b = words[at + 3] as number;
    const c = words[at + 4] as number;
    const d = words[at + 5] as number;
    const e = words[at + 6] as number;
    const f = words[at + 7] as number;
    if (type === Entry.BEGIN) this.#begin(a | 0, b | 0, c | 0, d | 0, e, f);
    else if (type === Entry.IDENTITY) {
      const header = { clusterId: bigWords[at + 4] as bigint, memberId: bigWords[at + 5] as bigint, raftTerm: b };
      recorder.operationIdentity(id, header, a);
      this.tally.ok++;
      this.tally.inFlight--;
    } else if (type === Entry.GET || type === Entry.GET_NOTHING)
      recorder.completeGet(id, a, b, this.#codeOf(source, c), d, e, f, type === Entry.GET);
    else if (type === Entry.PUT) recorder.completePut(id, a, b, c);
    else if (type === Entry.CHANGE) onChange(id, a, b !== 0);
    else if (type === Entry.DELETE) recorder.completeDelete(id, a, b, c);
    else if (type === Entry.CONDITION) recorder.condition(id, a === 0 ? "mod-revision" : "version", b);
    else if (type === Entry.FAIL_COMPARISON) recorder.failComparison(id);
    else if (type === Entry.LOOK_BACK) recorder.lookBack(id, a);
    else if (type === Entry.SET_KEY) recorder.setKey(id, this.#codeOf(source, a));
    else if (type === Entry.RANGE_SUMS) recorder.rangeSums(id, [a, b, c, d]);
    else recorder.range(id, this.#codeOf(source, a), this.#codeOf(source, b), c, d);
  }

  #applyText(source: Source, at: number): void {
    const { recorder } = this.#options;
    const { ring, text } = source;
    const [type, id = 0, endNs = 0, revision = 0] = ring.words.subarray(at, at + 4);
    source.text = "";
    if (type === Entry.TEXT) {
      const first = (at + TEXT_WORD) * CHARACTERS_PER_WORD;
      source.text = text + String.fromCharCode(...ring.characters.subarray(first, first + id));
    } else if (type === Entry.FOREIGN) source.foreign.push(text);
    else if (type === Entry.LEASE) recorder.setLease(id, text);
    else if (type === Entry.UNEXPECTED) recorder.unexpected(id, JSON.parse(text));
    else if (type === Entry.LOOK_BACK_RESULT) recorder.lookBackResult(id, endNs, revision, JSON.parse(text));
    else this.#fail(id, endNs, type === Entry.FAILED ? "failed" : "unknown", text);
  }

  #begin(phase: number, client: number, kind: number, key: number, intendedNs: number, readNs: number): number {
    assert(this.#phase !== null, "workers start operations only in a phase");
    const startNs = Math.max(readNs, this.#lastStartNs, this.#options.recorder.epochStartNs);
    this.#lastStartNs = startNs;
    this.tally.inFlight++;
    return this.#phase.handover.begin(phase, client, kind, key, intendedNs === readNs ? startNs : intendedNs, startNs);
  }

  /** A request that was not sent ends at the start that its worker read, which may have been raised since. */
  #fail(id: number, endNs: number, outcome: "failed" | "unknown", reason: string): void {
    const { recorder } = this.#options;
    recorder.fail(id, Math.max(endNs, recorder.operations.startNs.get(id)), outcome, reason);
    this.tally[outcome]++;
    this.tally.inFlight--;
  }

  /** Translates a worker's code for a key or value into the recorder's. */
  #codeOf({ foreign }: Source, code: number): number {
    return code >= 0 ? code : this.#options.recorder.foreign(foreign[-1 - code] as string);
  }
}
