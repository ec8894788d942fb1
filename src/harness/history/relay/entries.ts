/** The entries in which a worker thread passes its calls of `OperationLog` to the main thread's recorder. */
import { ENTRY_WORDS } from "./ring.ts";

/** An entry's type is its first word. The call's numeric arguments follow in order. */
export const Entry = {
  BEGIN: 0,
  CONDITION: 1,
  LOOK_BACK: 2,
  FAIL_COMPARISON: 3,
  SET_KEY: 4,
  RANGE: 5,
  RANGE_SUMS: 6,
  GET: 7,
  GET_NOTHING: 8,
  PUT: 9,
  DELETE: 10,
  IDENTITY: 11,
  CHANGE: 12,
  /** A piece of the text that the next of the following types takes: its length, then its UTF-16 code units. */
  TEXT: 13,
  FAILED: 14,
  UNKNOWN: 15,
  FOREIGN: 16,
  LEASE: 17,
  LOOK_BACK_RESULT: 18,
  UNEXPECTED: 19,
} as const;

export const CHARACTERS_PER_WORD = 4;
/** The word at which the characters of a `TEXT` entry start. */
export const TEXT_WORD = 2;
export const TEXT_CHARACTERS: number = (ENTRY_WORDS - TEXT_WORD) * CHARACTERS_PER_WORD;

/** The memory that connects one worker to the merger. */
export interface RelayMemory {
  readonly ring: SharedArrayBuffer;
  /** The id of the next operation, which all workers share. */
  readonly nextId: Int32Array;
}
