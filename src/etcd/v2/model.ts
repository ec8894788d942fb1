/**
 * The types of the v2 store: a tree of directories and files with one index of its own, separate from the v3 keys.
 *
 *   write   http/ parses -> service.ts checks and proposes -> store.ts applies on every member -> waiters.ts
 *   read    http/ parses -> service.ts waits for the read barrier, if asked -> tree.ts
 *
 * Keys and values are byte strings: one latin-1 character per byte, so they need not be UTF-8 and sort like bytes. A
 * key is an absolute path without a trailing slash, and the root's key is "".
 */
import { V2Action, type V2Command } from "../../proto/gen/v2pb.ts";

/** A file or a directory, without its children. Immutable: a change replaces it. */
export interface V2Node {
  readonly key: string;
  /** Empty for a directory. */
  readonly value: string;
  readonly dir: boolean;
  /** Milliseconds since the Unix epoch, or 0 for a node without a TTL. */
  readonly expiresMs: number;
  readonly createdIndex: number;
  readonly modifiedIndex: number;
}

/** One change. Its index is `node.modifiedIndex`. */
export interface V2Event {
  readonly action: V2Action;
  readonly node: V2Node;
  readonly previous: V2Node | null;
  /** The time of the command, from which the event's TTLs are counted. */
  readonly timeMs: number;
  /** Only the TTL was renewed, which no waiter is told. */
  readonly refresh: boolean;
}

/** The v2 API's error codes. */
export const V2_ERRORS = {
  keyNotFound: { errorCode: 100, status: 404, message: "Key not found" },
  compareFailed: { errorCode: 101, status: 412, message: "Compare failed" },
  notFile: { errorCode: 102, status: 403, message: "Not a file" },
  notDirectory: { errorCode: 104, status: 400, message: "Not a directory" },
  keyExists: { errorCode: 105, status: 412, message: "Key already exists" },
  rootReadOnly: { errorCode: 107, status: 400, message: "Root is read only" },
  notEmpty: { errorCode: 108, status: 403, message: "Directory not empty" },
  unauthorized: { errorCode: 110, status: 401, message: "The request requires user authentication" },
  emptyPrevValue: { errorCode: 201, status: 400, message: "PrevValue is Required in POST form" },
  invalidTtl: { errorCode: 202, status: 400, message: "The given TTL in POST form is not a number" },
  invalidIndex: { errorCode: 203, status: 400, message: "The given index in POST form is not a number" },
  invalidField: { errorCode: 209, status: 400, message: "Invalid field" },
  invalidForm: { errorCode: 210, status: 400, message: "Invalid POST form" },
  refreshWithValue: { errorCode: 211, status: 400, message: "Value provided on refresh" },
  refreshWithoutTtl: { errorCode: 212, status: 400, message: "A TTL must be provided on refresh" },
  raftInternal: { errorCode: 300, status: 500, message: "Raft Internal Error" },
  historyCleared: { errorCode: 401, status: 400, message: "The event in requested index is outdated and cleared" },
} as const;

export interface V2Error {
  readonly error: keyof typeof V2_ERRORS;
  /** A byte string. */
  readonly cause: string;
  /** The store's index, or 0 if the request did not reach the store. */
  readonly index: number;
}

export function v2Error(error: V2Error["error"], cause: string, index = 0): V2Error {
  return { error, cause, index };
}

export function isV2Error(value: object): value is V2Error {
  return "error" in value;
}

/** v2 requests carry no v3 credentials, so serving them would bypass authentication. */
export const AUTH_ENABLED: V2Error = v2Error("unauthorized", "the v2 API is off while v3 authentication is enabled");

export const ROOT_KEY = "";
export const KEY_MAX_BYTES = 4096;
/** The most names in a key. A write creates all missing directories, each with its own copy of the path. */
export const DEPTH_MAX = 128;

export function parentOf(key: string): string {
  return key.slice(0, key.lastIndexOf("/"));
}

/** The key that a POST to `directory` creates at `index`. The padding makes the keys sort in order of creation. */
export function inOrderKey(directory: string, index: number): string {
  return `${directory}/${String(index).padStart(20, "0")}`;
}

export function depthOf(key: string): number {
  let depth = 0;
  for (let at = key.indexOf("/"); at >= 0; at = key.indexOf("/", at + 1)) depth++;
  return depth;
}

/** Whether `key` is a descendant of `directory`. */
export function isBelow(key: string, directory: string): boolean {
  return key[directory.length] === "/" && key.startsWith(directory);
}

/** Whether a name on the way from `directory` down to `key` starts with an underscore. */
export function isHiddenIn(key: string, directory: string): boolean {
  return key.includes("/_", directory.length);
}

export function isRemoval(action: V2Action): boolean {
  return action === V2Action.DELETE || action === V2Action.COMPARE_AND_DELETE || action === V2Action.EXPIRE;
}

/** Whether a command may enlarge the tree. Removals and refreshes are allowed when space is exhausted. */
export function needsSpace({ action, refresh }: V2Command): boolean {
  return action === V2Action.CREATE || !(refresh || isRemoval(action));
}
