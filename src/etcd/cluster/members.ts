/**
 * Cluster membership as replicated state. Only apply writes it, so it is identical on all members at the same index.
 * The `members` bucket maps each id (8 bytes, big-endian) to the encoded member, or to an empty value once the member
 * is removed. Ids are never reused.
 *
 * Raft's configuration only lists voters and learners; names and URLs are kept here. A config entry changes Raft's
 * configuration when it is appended, and this state when it is applied.
 */
import { assert } from "../../base/assert.ts";
import { hex, type MemberId } from "../../base/ids.ts";
import type { BucketReader } from "../backend/backend.ts";
import type { Change, ClusterMember, Configuration, Identity } from "../model.ts";
import { decodeMember, encodeMember, memberKey } from "./member-codec.ts";

/** Read-only view of the membership. */
export interface MembersView {
  readonly identity: Identity;
  /** The members, sorted by id. Returns the same array until the membership changes. */
  list(): readonly ClusterMember[];
  get(id: MemberId): ClusterMember | null;
  /** Ids of removed members. */
  readonly removed: ReadonlySet<MemberId>;
  readonly downgradeTarget: string | null;
}

/** The storage that the membership needs. Implemented by `WriteBuffer`. */
export interface MembersStorage extends Pick<BucketReader, "range"> {
  put(bucket: "members" | "meta", key: Uint8Array, value: Uint8Array): void;
}

/** An initial member that has not yet published its name and client URLs. */
export function initialMember(id: MemberId, peerUrls: readonly string[]): ClusterMember {
  return { id, name: "", peerUrls, clientUrls: [], isLearner: false };
}

const EMPTY = new Uint8Array(0);
/** Key in the `meta` bucket that holds the downgrade target version (empty if there is none). */
const DOWNGRADE_KEY = Buffer.from("downgrade");

export class ClusterMembers implements MembersView {
  readonly identity: Identity;
  /** The target version set by `downgrade enable`, or null if no downgrade is in progress. */
  downgradeTarget: string | null = null;
  #members: Map<MemberId, ClusterMember>;
  #removed = new Set<MemberId>();
  #storage: MembersStorage | null = null;
  #sorted: readonly ClusterMember[] | null = null;

  /** `initial` (from the flags or from a peer) is used until members are loaded from storage. It is never persisted. */
  constructor(identity: Identity, initial: readonly ClusterMember[]) {
    this.identity = identity;
    this.#members = new Map(initial.map((member) => [member.id, member]));
    assert(this.#members.size === initial.length, "members have different ids", { count: initial.length });
  }

  /**
   * Loads the members from `storage`, if it has any, and persists later changes there. Also called after a snapshot.
   */
  load(storage: MembersStorage): void {
    const members = new Map<MemberId, ClusterMember>();
    const removed = new Set<MemberId>();
    for (const { key, value } of storage.range("members", {})) {
      const id = Buffer.from(key).readBigUInt64BE() as MemberId;
      if (value.length === 0) removed.add(id);
      else members.set(id, decodeMember(value));
    }
    this.#storage = storage;
    const [downgrade] = storage.range("meta", {
      from: DOWNGRADE_KEY,
      to: Buffer.concat([DOWNGRADE_KEY, Buffer.of(0)]),
    });
    this.downgradeTarget = Buffer.from(downgrade?.value ?? []).toString() || null;
    if (members.size === 0) return;
    this.#members = members;
    this.#removed = removed;
    this.#sorted = null;
  }

  list(): readonly ClusterMember[] {
    this.#sorted ??= [...this.#members.values()].sort((a, b) => (a.id < b.id ? -1 : a.id > b.id ? 1 : 0));
    return this.#sorted;
  }

  get(id: MemberId): ClusterMember | null {
    return this.#members.get(id) ?? null;
  }

  get removed(): ReadonlySet<MemberId> {
    return this.#removed;
  }

  /**
   * Applies a config entry and returns what it changed, or null. `context` is the encoded membershippb.Member that the
   * entry adds or, if the configuration is unchanged, whose peer URLs it updates. Other entries ignore it.
   */
  applyConfigEntry({ voters, learners }: Configuration, context: Uint8Array): Change | null {
    const changes: Change[] = [];
    for (const id of [...voters, ...learners]) {
      const isLearner = learners.includes(id);
      const member = this.#members.get(id);
      if (member === undefined) {
        this.#put({ ...joiningMember(id, context), isLearner });
        changes.push({ kind: isLearner ? "add-learner" : "add-voter", member: id });
      } else if (member.isLearner && !isLearner) {
        this.#put({ ...member, isLearner });
        changes.push({ kind: "promote", member: id });
      } else {
        assert(member.isLearner === isLearner, "no voter becomes a learner", { member: hex(id) });
      }
    }
    for (const id of [...this.#members.keys()]) {
      if (voters.includes(id) || learners.includes(id)) continue;
      this.#remove(id);
      changes.push({ kind: "remove", member: id });
    }
    assert(changes.length <= 1, "an entry changes one member", { changes: changes.length });
    return changes[0] ?? this.#updatePeerUrls(context);
  }

  /** Records the name and client URLs that a member published. Returns false if there is no such member. */
  setAttributes(id: MemberId, name: string, clientUrls: readonly string[]): boolean {
    const member = this.#members.get(id);
    if (member !== undefined) this.#put({ ...member, name, clientUrls });
    return member !== undefined;
  }

  setDowngrade(target: string | null): void {
    this.downgradeTarget = target;
    this.#storage?.put("meta", DOWNGRADE_KEY, Buffer.from(target ?? ""));
  }

  #updatePeerUrls(context: Uint8Array): Change | null {
    if (context.length === 0) return null;
    const { id, peerUrls } = decodeMember(context);
    const member = this.#members.get(id);
    if (member === undefined) return null;
    this.#put({ ...member, peerUrls });
    return { kind: "update", member: id };
  }

  #put(member: ClusterMember): void {
    assert(!this.#removed.has(member.id), "a removed member id is never reused", { member: hex(member.id) });
    this.#members.set(member.id, member);
    this.#sorted = null;
    this.#storage?.put("members", memberKey(member.id), encodeMember(member));
  }

  #remove(id: MemberId): void {
    this.#members.delete(id);
    this.#removed.add(id);
    this.#sorted = null;
    this.#storage?.put("members", memberKey(id), EMPTY);
  }
}

function joiningMember(id: MemberId, context: Uint8Array): ClusterMember {
  const member = decodeMember(context);
  assert(member.id === id, "an entry that adds a member carries that member", {
    added: hex(id),
    named: hex(member.id),
  });
  return member;
}
