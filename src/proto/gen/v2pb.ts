// Generated from src/proto/v2pb.proto by `npm run program -- proto/generate`. Do not edit.
import { EMPTY_BYTES, type Reader } from "../reader.ts";
import { type MessageCodec, messageCodec } from "../wire.ts";
import type { Writer } from "../writer.ts";
export const V2Action: {
  readonly SET: 0;
  readonly CREATE: 1;
  readonly UPDATE: 2;
  readonly COMPARE_AND_SWAP: 3;
  readonly DELETE: 4;
  readonly COMPARE_AND_DELETE: 5;
  readonly EXPIRE: 6;
} = { SET: 0, CREATE: 1, UPDATE: 2, COMPARE_AND_SWAP: 3, DELETE: 4, COMPARE_AND_DELETE: 5, EXPIRE: 6 };
export type V2Action = (typeof V2Action)[keyof typeof V2Action];

export interface V2Command {
  readonly action: V2Action;
  readonly timeMs: number;
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly dir: boolean;
  readonly recursive: boolean;
  readonly inOrder: boolean;
  readonly refresh: boolean;
  readonly expiresMs: number;
  readonly prevValue: Uint8Array;
  readonly prevIndex: bigint;
  readonly members: readonly string[];
}

export const V2Command: MessageCodec<V2Command> = messageCodec(readV2Command, writeV2Command, createV2Command, () => [
  { name: "action", number: 1, key: "action", type: "enum", values: V2Action },
  { name: "time_ms", number: 2, key: "timeMs", type: "uint64" },
  { name: "key", number: 3, key: "key", type: "bytes" },
  { name: "value", number: 4, key: "value", type: "bytes" },
  { name: "dir", number: 5, key: "dir", type: "bool" },
  { name: "recursive", number: 6, key: "recursive", type: "bool" },
  { name: "in_order", number: 7, key: "inOrder", type: "bool" },
  { name: "refresh", number: 8, key: "refresh", type: "bool" },
  { name: "expires_ms", number: 9, key: "expiresMs", type: "uint64" },
  { name: "prev_value", number: 10, key: "prevValue", type: "bytes" },
  { name: "prev_index", number: 11, key: "prevIndex", type: "uint64", big: true },
  { name: "members", number: 12, key: "members", type: "string", repeated: true },
]);

function createV2Command(partial: Partial<V2Command> = {}): V2Command {
  return {
    action: partial.action ?? 0,
    timeMs: partial.timeMs ?? 0,
    key: partial.key ?? EMPTY_BYTES,
    value: partial.value ?? EMPTY_BYTES,
    dir: partial.dir ?? false,
    recursive: partial.recursive ?? false,
    inOrder: partial.inOrder ?? false,
    refresh: partial.refresh ?? false,
    expiresMs: partial.expiresMs ?? 0,
    prevValue: partial.prevValue ?? EMPTY_BYTES,
    prevIndex: partial.prevIndex ?? 0n,
    members: partial.members ?? [],
  };
}

export function readV2Command(r: Reader): V2Command {
  let action: V2Command["action"] = 0;
  let timeMs: V2Command["timeMs"] = 0;
  let key: V2Command["key"] = EMPTY_BYTES;
  let value: V2Command["value"] = EMPTY_BYTES;
  let dir: V2Command["dir"] = false;
  let recursive: V2Command["recursive"] = false;
  let inOrder: V2Command["inOrder"] = false;
  let refresh: V2Command["refresh"] = false;
  let expiresMs: V2Command["expiresMs"] = 0;
  let prevValue: V2Command["prevValue"] = EMPTY_BYTES;
  let prevIndex: V2Command["prevIndex"] = 0n;
  const members: string[] = [];
  while (r.more()) {
    const tag = r.tag();
    switch (tag) {
      case 8:
        action = r.enumeration();
        break;
      case 16:
        timeMs = r.uint64();
        break;
      case 26:
        key = r.bytes();
        break;
      case 34:
        value = r.bytes();
        break;
      case 40:
        dir = r.bool();
        break;
      case 48:
        recursive = r.bool();
        break;
      case 56:
        inOrder = r.bool();
        break;
      case 64:
        refresh = r.bool();
        break;
      case 72:
        expiresMs = r.uint64();
        break;
      case 82:
        prevValue = r.bytes();
        break;
      case 88:
        prevIndex = r.uint64Id();
        break;
      case 98:
        members.push(r.string());
        break;
      default:
        r.skip(tag);
    }
  }
  return { action, timeMs, key, value, dir, recursive, inOrder, refresh, expiresMs, prevValue, prevIndex, members };
}

export function writeV2Command(w: Writer, m: V2Command): void {
  for (let i = m.members.length - 1; i >= 0; i--) {
    w.string(98, m.members[i] as string);
  }
  if (m.prevIndex !== 0n) {
    w.id(88, m.prevIndex);
  }
  if (m.prevValue.length !== 0) {
    w.bytes(82, m.prevValue);
  }
  if (m.expiresMs !== 0) {
    w.uint64(72, m.expiresMs);
  }
  if (m.refresh) {
    w.bool(64, m.refresh);
  }
  if (m.inOrder) {
    w.bool(56, m.inOrder);
  }
  if (m.recursive) {
    w.bool(48, m.recursive);
  }
  if (m.dir) {
    w.bool(40, m.dir);
  }
  if (m.value.length !== 0) {
    w.bytes(34, m.value);
  }
  if (m.key.length !== 0) {
    w.bytes(26, m.key);
  }
  if (m.timeMs !== 0) {
    w.uint64(16, m.timeMs);
  }
  if (m.action !== 0) {
    w.enumeration(8, m.action);
  }
}

export interface V2NodeRecord {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly dir: boolean;
  readonly expiresMs: number;
  readonly createdIndex: number;
  readonly modifiedIndex: number;
}

export const V2NodeRecord: MessageCodec<V2NodeRecord> = messageCodec(
  readV2NodeRecord,
  writeV2NodeRecord,
  createV2NodeRecord,
  () => [
    { name: "key", number: 1, key: "key", type: "bytes" },
    { name: "value", number: 2, key: "value", type: "bytes" },
    { name: "dir", number: 3, key: "dir", type: "bool" },
    { name: "expires_ms", number: 4, key: "expiresMs", type: "uint64" },
    { name: "created_index", number: 5, key: "createdIndex", type: "uint64" },
    { name: "modified_index", number: 6, key: "modifiedIndex", type: "uint64" },
  ],
);

function createV2NodeRecord(partial: Partial<V2NodeRecord> = {}): V2NodeRecord {
  return {
    key: partial.key ?? EMPTY_BYTES,
    value: partial.value ?? EMPTY_BYTES,
    dir: partial.dir ?? false,
    expiresMs: partial.expiresMs ?? 0,
    createdIndex: partial.createdIndex ?? 0,
    modifiedIndex: partial.modifiedIndex ?? 0,
  };
}

export function readV2NodeRecord(r: Reader): V2NodeRecord {
  let key: V2NodeRecord["key"] = EMPTY_BYTES;
  let value: V2NodeRecord["value"] = EMPTY_BYTES;
  let dir: V2NodeRecord["dir"] = false;
  let expiresMs: V2NodeRecord["expiresMs"] = 0;
  let createdIndex: V2NodeRecord["createdIndex"] = 0;
  let modifiedIndex: V2NodeRecord["modifiedIndex"] = 0;
  while (r.more()) {
    const tag = r.tag();
    switch (tag) {
      case 10:
        key = r.bytes();
        break;
      case 18:
        value = r.bytes();
        break;
      case 24:
        dir = r.bool();
        break;
      case 32:
        expiresMs = r.uint64();
        break;
      case 40:
        createdIndex = r.uint64();
        break;
      case 48:
        modifiedIndex = r.uint64();
        break;
      default:
        r.skip(tag);
    }
  }
  return { key, value, dir, expiresMs, createdIndex, modifiedIndex };
}

export function writeV2NodeRecord(w: Writer, m: V2NodeRecord): void {
  if (m.modifiedIndex !== 0) {
    w.uint64(48, m.modifiedIndex);
  }
  if (m.createdIndex !== 0) {
    w.uint64(40, m.createdIndex);
  }
  if (m.expiresMs !== 0) {
    w.uint64(32, m.expiresMs);
  }
  if (m.dir) {
    w.bool(24, m.dir);
  }
  if (m.value.length !== 0) {
    w.bytes(18, m.value);
  }
  if (m.key.length !== 0) {
    w.bytes(10, m.key);
  }
}

export interface V2EventRecord {
  readonly action: V2Action;
  readonly node: V2NodeRecord | null;
  readonly previous: V2NodeRecord | null;
  readonly timeMs: number;
  readonly refresh: boolean;
}

export const V2EventRecord: MessageCodec<V2EventRecord> = messageCodec(
  readV2EventRecord,
  writeV2EventRecord,
  createV2EventRecord,
  () => [
    { name: "action", number: 1, key: "action", type: "enum", values: V2Action },
    { name: "node", number: 2, key: "node", type: "message", message: V2NodeRecord },
    { name: "previous", number: 3, key: "previous", type: "message", message: V2NodeRecord },
    { name: "time_ms", number: 4, key: "timeMs", type: "uint64" },
    { name: "refresh", number: 5, key: "refresh", type: "bool" },
  ],
);

function createV2EventRecord(partial: Partial<V2EventRecord> = {}): V2EventRecord {
  return {
    action: partial.action ?? 0,
    node: partial.node ?? null,
    previous: partial.previous ?? null,
    timeMs: partial.timeMs ?? 0,
    refresh: partial.refresh ?? false,
  };
}

export function readV2EventRecord(r: Reader): V2EventRecord {
  let action: V2EventRecord["action"] = 0;
  let node: V2EventRecord["node"] = null;
  let previous: V2EventRecord["previous"] = null;
  let timeMs: V2EventRecord["timeMs"] = 0;
  let refresh: V2EventRecord["refresh"] = false;
  while (r.more()) {
    const tag = r.tag();
    switch (tag) {
      case 8:
        action = r.enumeration();
        break;
      case 18: {
        const outer = r.enter();
        node = readV2NodeRecord(r);
        r.leave(outer);
        break;
      }
      case 26: {
        const outer = r.enter();
        previous = readV2NodeRecord(r);
        r.leave(outer);
        break;
      }
      case 32:
        timeMs = r.uint64();
        break;
      case 40:
        refresh = r.bool();
        break;
      default:
        r.skip(tag);
    }
  }
  return { action, node, previous, timeMs, refresh };
}

export function writeV2EventRecord(w: Writer, m: V2EventRecord): void {
  if (m.refresh) {
    w.bool(40, m.refresh);
  }
  if (m.timeMs !== 0) {
    w.uint64(32, m.timeMs);
  }
  if (m.previous !== null) {
    const before = w.length;
    writeV2NodeRecord(w, m.previous);
    w.prefix(26, before);
  }
  if (m.node !== null) {
    const before = w.length;
    writeV2NodeRecord(w, m.node);
    w.prefix(18, before);
  }
  if (m.action !== 0) {
    w.enumeration(8, m.action);
  }
}
