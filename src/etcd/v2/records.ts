/**
 * How the v2 store is persisted: as records of the backend's `meta` bucket. They are committed with the applied index,
 * and so are part of every snapshot and defragmented copy. A store that never used v2 has none, and keeps its format.
 *
 *   "v2/n" | created index u64 | depth u8    a V2NodeRecord. The v2 key itself may exceed the backend's key size.
 *   "v2/e" | index u64                       a V2EventRecord
 *   "v2/m"                                   the members that are known to apply v2 entries: hex ids, comma-separated
 */
import { assert } from "../../base/assert.ts";
import { bytesAfter, prefixEnd } from "../../base/bytes.ts";
import { copyOf } from "../../base/shared-bytes.ts";
import { V2EventRecord, V2NodeRecord } from "../../proto/gen/v2pb.ts";
import type { BucketReader } from "../backend/backend.ts";
import { textOf } from "../backend/sorted.ts";
import type { Knobs } from "../knobs.ts";
import { depthOf, type V2Event, type V2Node } from "./model.ts";

/** The storage that the v2 store needs. Implemented by `WriteBuffer`. */
export interface V2Storage extends Pick<BucketReader, "get" | "range"> {
  put(bucket: "meta", key: Uint8Array, value: Uint8Array): void;
  delete(bucket: "meta", key: Uint8Array): void;
}

const NODES = Buffer.from("v2/n");
const EVENTS = Buffer.from("v2/e");
const MEMBERS = Buffer.from("v2/m");

export class V2Records {
  readonly #storage: V2Storage;
  readonly #slice: Knobs["scan"];

  constructor(storage: V2Storage, slice: Knobs["scan"]) {
    this.#slice = slice;
    this.#storage = storage;
  }

  putNode(node: V2Node): void {
    this.#put(nodeKey(node), V2NodeRecord.encode(recordOf(node)));
  }

  deleteNode(node: V2Node): void {
    this.#storage.delete("meta", nodeKey(node));
  }

  putEvent(event: V2Event): void {
    const { node, previous } = event;
    const record = { ...event, node: recordOf(node), previous: previous === null ? null : recordOf(previous) };
    this.#put(indexed(EVENTS, node.modifiedIndex, 0), V2EventRecord.encode(record));
  }

  deleteEvent(index: number): void {
    this.#storage.delete("meta", indexed(EVENTS, index, 0));
  }

  putMembers(members: readonly string[]): void {
    this.#storage.put("meta", MEMBERS, Buffer.from(members.join(",")));
  }

  members(): readonly string[] {
    const bytes = this.#storage.get("meta", MEMBERS);
    return bytes === null ? [] : textOf(bytes).split(",");
  }

  /** Visits every node after its parent, which is never younger. Awaits `pause` between slices. */
  eachNode(visit: (node: V2Node) => void, pause: () => Promise<void>): Promise<void> {
    return this.#each(NODES, (bytes) => visit(nodeOf(V2NodeRecord.decode(bytes))), pause);
  }

  /** Visits the events in index order. Awaits `pause` between slices. */
  eachEvent(visit: (event: V2Event) => void, pause: () => Promise<void>): Promise<void> {
    return this.#each(EVENTS, (bytes) => visit(eventOf(V2EventRecord.decode(bytes))), pause);
  }

  async #each(prefix: Uint8Array, visit: (value: Uint8Array) => void, pause: () => Promise<void>): Promise<void> {
    for (let from = prefix; ;) {
      const rows = this.#storage.range("meta", { from, to: prefixEnd(prefix), ...this.#slice });
      const last = rows.at(-1);
      if (last === undefined) return;
      for (const { value } of rows) visit(value);
      from = bytesAfter(last.key);
      await pause();
    }
  }

  #put(key: Uint8Array, encoded: Uint8Array): void {
    // Copy, because the encoder's output shares a buffer with short-lived messages and would keep it alive.
    this.#storage.put("meta", key, copyOf(encoded, 0, encoded.length));
  }
}

/** The nodes that one change creates lie on one path, so index and depth identify a node. */
function nodeKey({ key, createdIndex }: V2Node): Uint8Array {
  const bytes = indexed(NODES, createdIndex, 1);
  bytes.writeUInt8(depthOf(key), bytes.length - 1);
  return bytes;
}

/** Returns the prefix and the index, followed by `extraBytes` that the caller must fill. */
function indexed(prefix: Buffer, index: number, extraBytes: number): Buffer {
  const bytes = Buffer.allocUnsafe(prefix.length + 8 + extraBytes);
  bytes.set(prefix);
  bytes.writeUInt32BE(Math.floor(index / 2 ** 32), prefix.length);
  bytes.writeUInt32BE(index % 2 ** 32, prefix.length + 4);
  return bytes;
}

function recordOf(node: V2Node): V2NodeRecord {
  return { ...node, key: Buffer.from(node.key, "latin1"), value: Buffer.from(node.value, "latin1") };
}

function nodeOf(record: V2NodeRecord): V2Node {
  return { ...record, key: textOf(record.key), value: textOf(record.value) };
}

function eventOf(record: V2EventRecord): V2Event {
  const { node, previous } = record;
  assert(node !== null, "a stored v2 event has a node");
  return { ...record, node: nodeOf(node), previous: previous === null ? null : nodeOf(previous) };
}
