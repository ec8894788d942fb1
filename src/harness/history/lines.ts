/**
 * Serializes records as JSON lines into a reusable buffer. Plain successful operations, which are nearly all of a fast
 * run's history, go from their columns straight to bytes: building an object and a string for each costs more than
 * sending the request.
 */
import { assert } from "../../base/assert.ts";
import type { DeliveriesRecord, HistoryRecord } from "../model/history.ts";
import type { ListEncoder, ListLine } from "./list-differences.ts";
import type { Operations } from "./operations.ts";

/** Constant ASCII text, as words of 8 bytes: copying those is several times faster than `TypedArray.set`. */
interface Part {
  readonly words: readonly number[];
  readonly length: number;
}

/** No ASCII text is the bit pattern of a NaN, so every word survives as a number. */
function part(text: string): Part {
  const bytes = Buffer.from(text.padEnd(Math.ceil(text.length / 8) * 8));
  return { words: Array.from({ length: bytes.length / 8 }, (_, i) => bytes.readDoubleLE(8 * i)), length: text.length };
}

const ID = part('{"type":"operation","id":');
const CLIENT = part(',"client":');
const MEMBER = part(',"member":');
const PHASE = part(',"phase":');
const LINEARIZABLE = part(',"serializable":false');
const SERIALIZABLE = part(',"serializable":true');
const VALUE = part(',"value":');
const INTENDED = part('},"intendedNs":');
const START = part(',"startNs":');
const END = part(',"endNs":');
const NO_KV = part(',"kv":null');
const KV = part(',"kv":{"value":');
const CREATE_REVISION = part(',"createRevision":');
const MOD_REVISION = part(',"modRevision":');
const VERSION = part(',"version":');
const DELETED = part(',"deleted":');
const CLOSE = part("}}}\n");
const isSmall = (value: number): boolean => value === (value | 0) && value >= 0 && value < BILLION;
const partsOf = (kind: string) => ({
  request: part(`,"request":{"kind":"${kind}","key":`),
  response: part(`,"outcome":{"kind":"ok","response":{"kind":"${kind}","revision":`),
});
const [GET, PUT, DELETE] = [partsOf("get"), partsOf("put"), partsOf("delete")];

const [SPACE, QUOTE, DIGIT_ZERO, BACKSLASH, CLOSING_BRACE, TILDE] = [32, 34, 48, 92, 125, 126];
const COMMA = 44;
const BILLION = 1e9;
/** An upper bound on the bytes of an operation's line, without its strings. */
const FIXED_MAX_BYTES = 1024;
/** A UTF-16 code unit takes at most this many bytes in JSON, as `\u0000` does. */
const CHARACTER_MAX_BYTES = 6;

/**
 * Every line equals `JSON.stringify` of its record, unless a list is stored as a difference. The buffer grows as
 * needed; the caller bounds it with `take`.
 */
export class Lines {
  #bytes: Buffer = Buffer.allocUnsafeSlow(FIXED_MAX_BYTES);
  #view = new DataView(this.#bytes.buffer);
  #length = 0;
  readonly #lists: ListEncoder | null;
  /** The remaining lines of the last record, if that is a list. */
  #listLines: Iterator<ListLine> | null = null;

  /** With `lists`, the caller must follow each record with calls of `continueList`, until that returns false. */
  constructor(lists: ListEncoder | null = null) {
    this.#lists = lists;
  }

  /** The number of bytes since the last `take`. */
  get length(): number {
    return this.#length;
  }

  /** Returns the lines so far, as a view that the next line overwrites. */
  take(): Buffer {
    const lines = this.#bytes.subarray(0, this.#length);
    this.#length = 0;
    return lines;
  }

  record(record: HistoryRecord | DeliveriesRecord): void {
    assert(this.#listLines === null, "a list is complete before the next record");
    if (record.type === "list" && this.#lists !== null) this.#listLines = this.#lists.lines(record);
    else if (record.type === "deliveries") this.#deliveries(record);
    else this.#raw(`${JSON.stringify(record)}\n`);
  }

  /** `JSON.stringify` is slower for the columns. */
  #deliveries({ event, watcher, member, response, afterNs, ...head }: DeliveriesRecord): void {
    this.#raw(JSON.stringify(head).slice(0, -1));
    for (const [name, items] of Object.entries({ event, watcher, member, response, afterNs })) {
      this.#raw(`,"${name}":[`);
      this.#column(items);
      this.#raw("]");
    }
    this.#raw("}\n");
  }

  #column(items: readonly (number | null)[]): void {
    // The room for four characters holds any number with its comma.
    this.#reserve(4 * items.length);
    const bytes = this.#bytes;
    let end = this.#length;
    for (let at = 0; at < items.length; at++) {
      const item = items[at] as number | null;
      if (at > 0) bytes[end++] = COMMA;
      if (item === null || !isSmall(item)) end += bytes.write(JSON.stringify(item), end);
      else if (item < 10) bytes[end++] = DIGIT_ZERO + item;
      else end = writeDigits(bytes, end, item, digitsIn(item));
    }
    this.#length = end;
  }

  /** Appends the next line of the last list. Returns false if it has no more. */
  continueList(): boolean {
    const next = this.#listLines?.next();
    if (next === undefined || next.done === true) {
      this.#listLines = null;
      return false;
    }
    this.#raw(`${JSON.stringify(next.value)}\n`);
    return true;
  }

  /** Appends the operation in `row`, which must have ended. */
  operation(operations: Operations, row: number): void {
    if (!operations.isPlainSuccess(row)) {
      this.record(operations.record(row));
      return;
    }
    const { texts } = operations;
    const kind = operations.isGet(row) ? GET : operations.isDelete(row) ? DELETE : PUT;
    this.#reserve(0);
    this.#field(ID, operations.id.get(row));
    this.#field(CLIENT, operations.client.get(row));
    this.#text(MEMBER, texts.members.text(operations.member.get(row)));
    this.#text(PHASE, texts.phases.text(operations.phase.get(row)));
    this.#text(kind.request, texts.keys.text(operations.key.get(row)));
    if (kind === GET) this.#append(operations.isSerializable(row) ? SERIALIZABLE : LINEARIZABLE);
    if (kind === PUT) this.#value(VALUE, operations, row);
    this.#field(INTENDED, operations.intendedNs.get(row));
    this.#field(START, operations.startNs.get(row));
    this.#field(END, operations.endNs.get(row));
    this.#field(kind.response, operations.revision.get(row));
    if (kind === GET) this.#kv(operations, row);
    if (kind === DELETE) this.#field(DELETED, operations.deleted.get(row));
    this.#append(CLOSE);
  }

  #kv(operations: Operations, row: number): void {
    if (!operations.hasValue(row)) {
      this.#append(NO_KV);
      return;
    }
    this.#value(KV, operations, row);
    this.#field(CREATE_REVISION, operations.createRevision.get(row));
    this.#field(MOD_REVISION, operations.modRevision.get(row));
    this.#field(VERSION, operations.version.get(row));
    this.#bytes[this.#length++] = CLOSING_BRACE;
  }

  /** A value's text is its code, unless that is negative (see `ValueTexts`). */
  #value(name: Part, operations: Operations, row: number): void {
    const code = operations.value.get(row);
    if (code < 0) {
      this.#text(name, operations.texts.values.text(code));
      return;
    }
    this.#append(name);
    this.#bytes[this.#length++] = QUOTE;
    this.#integer(code);
    this.#bytes[this.#length++] = QUOTE;
  }

  #field(name: Part, value: number): void {
    this.#append(name);
    this.#integer(value);
  }

  #integer(value: number): void {
    if (value < 0 || !Number.isSafeInteger(value)) this.#raw(JSON.stringify(value));
    else if (value < BILLION) this.#digits(value, digitsIn(value));
    else {
      // Each half fits into 32 bits, where division is fast.
      const high = Math.floor(value / BILLION);
      this.#digits(high, digitsIn(high));
      this.#digits(value - high * BILLION, 9);
    }
  }

  #digits(value: number, count: number): void {
    this.#length = writeDigits(this.#bytes, this.#length, value, count);
  }

  #text(name: Part, text: string): void {
    this.#reserve(text.length);
    this.#append(name);
    const bytes = this.#bytes;
    let at = this.#length;
    bytes[at++] = QUOTE;
    for (let i = 0; i < text.length; i++) {
      const code = text.charCodeAt(i);
      if (code < SPACE || code > TILDE || code === QUOTE || code === BACKSLASH) {
        this.#raw(JSON.stringify(text));
        return;
      }
      bytes[at++] = code;
    }
    bytes[at++] = QUOTE;
    this.#length = at;
  }

  #append({ words, length }: Part): void {
    for (let i = 0; i < words.length; i++) this.#view.setFloat64(this.#length + 8 * i, words[i] as number, true);
    this.#length += length;
  }

  #raw(json: string): void {
    this.#reserve(json.length);
    this.#length += this.#bytes.write(json, this.#length);
  }

  /** Makes room for this many characters, and for the fixed parts of one operation. */
  #reserve(characters: number): void {
    const needed = this.#length + characters * CHARACTER_MAX_BYTES + FIXED_MAX_BYTES;
    if (needed <= this.#bytes.length) return;
    const grown = Buffer.allocUnsafeSlow(2 * needed);
    this.#bytes.copy(grown, 0, 0, this.#length);
    this.#bytes = grown;
    this.#view = new DataView(grown.buffer);
  }
}

/** Writes the last `count` digits of a whole number below one billion, and returns the position after them. */
function writeDigits(bytes: Buffer, start: number, value: number, count: number): number {
  let rest = value | 0;
  for (let at = start + count - 1; at >= start; at--) {
    const tenth = (rest / 10) | 0;
    bytes[at] = DIGIT_ZERO + rest - tenth * 10;
    rest = tenth;
  }
  return start + count;
}

/** The number of decimal digits in a whole number below one billion. */
function digitsIn(value: number): number {
  let digits = 1;
  for (let limit = 10; limit <= value; limit *= 10) digits++;
  return digits;
}
