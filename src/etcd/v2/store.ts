/**
 * The v2 state machine, which every member runs whether or not it serves the API. The result of a command depends only
 * on the command and the state; the time comes from the command too (docs/internals/decisions.md, D1).
 */
import { unreachable } from "../../base/assert.ts";
import { V2Action, type V2Command } from "../../proto/gen/v2pb.ts";
import { bytesOf, textOf } from "../backend/sorted.ts";
import { KNOBS, type Knobs } from "../knobs.ts";
import { V2History } from "./history.ts";
import { inOrderKey, isV2Error, ROOT_KEY, type V2Error, type V2Event, type V2Node, v2Error } from "./model.ts";
import { V2Records, type V2Storage } from "./records.ts";
import { V2Tree } from "./tree.ts";

/** Is told of changes, synchronously. */
export interface V2Observer {
  /** Called for each applied command, and for each node that expires. `removed` are the nodes it removed. */
  applied(action: V2Action, result: V2Event | V2Error, removed: readonly V2Node[]): void;
  /** Called when a snapshot has replaced the state, so that events may have been skipped. */
  replaced(): void;
}

/** Expiries per entry, so that requests are served in between when many TTLs end together. */
const EXPIRIES_MAX = 250;

export class V2Store {
  observer: V2Observer | null = null;
  #tree = new V2Tree();
  #history = new V2History();
  #members: readonly string[] = [];
  #records: V2Records | null = null;
  #removed: readonly V2Node[] = [];

  get tree(): Omit<V2Tree, "put" | "remove"> {
    return this.#tree;
  }

  get history(): Omit<V2History, "add"> {
    return this.#history;
  }

  /** The members (ids in hex) that were last seen to apply v2 entries. Empty until the first v2 entry. */
  get members(): readonly string[] {
    return this.#members;
  }

  /** Loads the state from `storage` in slices, and persists later changes there. Also called after a snapshot. */
  async load(storage: V2Storage, pause: () => Promise<void>, slice: Knobs["scan"] = KNOBS.scan): Promise<void> {
    const [records, tree, history] = [new V2Records(storage, slice), new V2Tree(), new V2History()];
    await records.eachNode((node) => tree.put(node), pause);
    await records.eachEvent((event) => history.add(event), pause);
    this.#members = records.members();
    this.#records = records;
    this.#tree = tree;
    this.#history = history;
    this.observer?.replaced();
  }

  /** Returns the node, or an error that names the first part of the key that is missing or is not a directory. */
  find(key: string): V2Node | V2Error {
    const { node, missing } = this.#tree.nearest(key);
    if (missing[0] === undefined) return node;
    return node.dir ? this.#error("keyNotFound", missing[0]) : this.#error("notDirectory", node.key);
  }

  /** Applies a command, and returns its event or its error. EXPIRE returns null. */
  apply(command: V2Command): V2Event | V2Error | null {
    const { action, members } = command;
    if (members.length > 0) {
      this.#members = members;
      this.#records?.putMembers(members);
    }
    if (action !== V2Action.EXPIRE) return this.#report(action, this.#run(action, textOf(command.key), command));
    for (let count = 0; count < EXPIRIES_MAX; count++) {
      const node = this.#tree.due(command.timeMs);
      if (node === null) break;
      this.#report(action, this.#remove(node, command));
    }
    return null;
  }

  #report(action: V2Action, result: V2Event | V2Error): V2Event | V2Error {
    const removed = this.#removed;
    this.#removed = [];
    this.observer?.applied(action, result, removed);
    return result;
  }

  #run(action: Exclude<V2Action, typeof V2Action.EXPIRE>, key: string, command: V2Command): V2Event | V2Error {
    if (command.inOrder) return this.#create(inOrderKey(key, this.#nextIndex), command);
    // etcd has no such check in compare-and-delete, which fails on the root as on any directory.
    if (key === ROOT_KEY && action !== V2Action.COMPARE_AND_DELETE) return this.#error("rootReadOnly", "/");
    if (action === V2Action.CREATE || (action === V2Action.SET && !command.refresh)) return this.#create(key, command);
    const node = this.find(key);
    if (isV2Error(node)) return node;
    switch (action) {
      case V2Action.SET:
        return this.#create(key, command);
      case V2Action.UPDATE:
        return node.dir && command.value.length > 0 ? this.#error("notFile", key) : this.#update(node, command);
      case V2Action.COMPARE_AND_SWAP:
        return this.#compare(node, command) ?? this.#update(node, command);
      case V2Action.COMPARE_AND_DELETE:
        return this.#compare(node, command) ?? this.#remove(node, command);
      case V2Action.DELETE:
        if (!node.dir || command.recursive) return this.#remove(node, command);
        if (!command.dir) return this.#error("notFile", key);
        return this.#tree.hasChildren(key) ? this.#error("notEmpty", key) : this.#remove(node, command);
      default:
        return unreachable(action);
    }
  }

  /** Creates a node and its missing directories. SET also replaces a file, which gets a new created index. */
  #create(key: string, command: V2Command): V2Event | V2Error {
    const { action, dir, expiresMs, timeMs } = command;
    const { node: nearest, missing } = this.#tree.nearest(key);
    const previous = missing.length === 0 ? nearest : null;
    if (previous === null && !nearest.dir) return this.#error("notDirectory", nearest.key);
    if (previous !== null && action === V2Action.CREATE) return this.#error("keyExists", key);
    if (previous?.dir) return this.#error("notFile", key);
    const [createdIndex, modifiedIndex] = [this.#nextIndex, this.#nextIndex];
    // Copy each directory's key: as a slice, it would keep the whole of `key` in memory.
    for (const parent of missing.slice(0, -1))
      this.#put({ key: textOf(bytesOf(parent)), value: "", dir: true, expiresMs: 0, createdIndex, modifiedIndex });
    if (previous !== null) this.#delete(previous);
    const refresh = command.refresh && previous !== null;
    const value = dir ? "" : refresh ? previous.value : textOf(command.value);
    const node = { key, value, dir, expiresMs, createdIndex, modifiedIndex };
    this.#put(node);
    return this.#record({ action, node, previous, timeMs, refresh });
  }

  #update(previous: V2Node, { action, value, expiresMs, timeMs, refresh }: V2Command): V2Event {
    const modifiedIndex = this.#nextIndex;
    const node = { ...previous, value: refresh ? previous.value : textOf(value), expiresMs, modifiedIndex };
    // As in etcd, a directory keeps its modified index, although the event has the new one.
    this.#put(node.dir ? { ...node, modifiedIndex: previous.modifiedIndex } : node);
    return this.#record({ action, node, previous, timeMs, refresh });
  }

  #remove(previous: V2Node, { action, timeMs }: V2Command): V2Event {
    this.#removed = this.#delete(previous);
    const node = { ...previous, value: "", expiresMs: 0, modifiedIndex: this.#nextIndex };
    return this.#record({ action, node, previous, timeMs, refresh: false });
  }

  /** Returns null if the node is a file that meets the command's conditions. An empty value or index 0 is none. */
  #compare(node: V2Node, { prevValue, prevIndex }: V2Command): V2Error | null {
    if (node.dir) return this.#error("notFile", node.key);
    const expected = textOf(prevValue);
    const differences: string[] = [];
    if (expected !== "" && expected !== node.value) differences.push(`[${expected} != ${node.value}]`);
    if (prevIndex !== 0n && prevIndex !== BigInt(node.modifiedIndex))
      differences.push(`[${prevIndex} != ${node.modifiedIndex}]`);
    return differences.length === 0 ? null : this.#error("compareFailed", differences.join(" "));
  }

  get #nextIndex(): number {
    return this.#history.index + 1;
  }

  #error(error: V2Error["error"], cause: string): V2Error {
    return v2Error(error, cause, this.#history.index);
  }

  #put(node: V2Node): void {
    this.#tree.put(node);
    this.#records?.putNode(node);
  }

  #delete(top: V2Node): readonly V2Node[] {
    const removed = this.#tree.remove(top);
    for (const node of removed) this.#records?.deleteNode(node);
    return removed;
  }

  #record(event: V2Event): V2Event {
    this.#records?.putEvent(event);
    for (const index of this.#history.add(event)) this.#records?.deleteEvent(index);
    return event;
  }
}
