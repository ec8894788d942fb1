/**
 * Checks a member's state at its own applied index, as soon as it has loaded it from its disk or from a snapshot. By
 * the end of the run, the next restart would have repaired whatever was lost or left over in memory.
 *
 * The reference model has keys and leases. The rest of the state (members, alarms, roles, v2 keys) must be the same on
 * all members at the same index, and the transport must know the members.
 */
import type { Revision } from "../../base/ids.ts";
import type { Member } from "../../etcd/member/member.ts";
import type { ClusterMember, MemberStatus } from "../../etcd/model.ts";
import type { MemberObserver, Observed } from "../world/observer.ts";
import { memberId, nameOf, type World } from "../world/world.ts";
import { type Batch, configurationOf, isSameConfiguration } from "./known-log.ts";
import type { RaftSafety } from "./raft-safety.ts";
import { bytesOf, formatKeyValue, isSame, type ReferenceModel } from "./reference-model.ts";
import { keysDifference, leasesDifference } from "./store-contents.ts";

/** A removed member keeps running for a second, so that its clients learn of the removal. */
const REMOVED_MAX_US = 2_500_000;

/** What is known of one process. */
class Loaded {
  /** The index that it must have applied before its state may be read, and whether that state is yet to be checked. */
  index = 1;
  isNew = true;
  isSnapshot = false;
  /** The index of the last change of metadata that it was checked for. */
  metadataIndex = -1;
  /** When it was first seen to have applied its own removal. */
  removedUs: number | null = null;
  /** The commit index when it started; null once it has served. */
  committedAtStart: number | null;

  constructor(committedAtStart: number) {
    this.committedAtStart = committedAtStart;
  }
}

export class MemberStates implements MemberObserver {
  readonly #world: World;
  readonly #safety: RaftSafety;
  readonly #model: ReferenceModel;
  readonly #loaded: Loaded[] = [];
  /** The metadata after each entry that may change it, as the first member to be seen there had it. */
  readonly #metadata = new Map<number, { readonly text: string; readonly name: string }>();

  constructor(world: World, safety: RaftSafety, model: ReferenceModel) {
    this.#world = world;
    this.#safety = safety;
    this.#model = model;
  }

  started({ number }: Observed): void {
    this.#loaded[number] = new Loaded(this.#safety.committedIndex);
  }

  written(machine: Observed, { snapshot, entries }: Batch): void {
    const loaded = this.#loaded[machine.number] as Loaded;
    if (snapshot?.kind === "received")
      Object.assign(loaded, { index: snapshot.base.index, isNew: true, isSnapshot: true, metadataIndex: -1 });
    else if (entries.length > 0 && !loaded.isNew && machine.member !== null) this.#expectPeers(machine, machine.member);
  }

  observed(machine: Observed, member: Member, { appliedIndex }: MemberStatus): void {
    const loaded = this.#loaded[machine.number] as Loaded;
    if (appliedIndex < loaded.index || member.isBetweenSlices || this.#world.isOver) return;
    if (loaded.isNew) {
      loaded.isNew = false;
      const { storage, name } = machine;
      const stored =
        loaded.isSnapshot && storage !== null ? keysDifference(storage.buffer, this.#model, appliedIndex) : null;
      const difference = stored ?? this.#difference(member, appliedIndex);
      const source = loaded.isSnapshot ? "a snapshot" : "its store";
      this.#world.check(difference === null, "state differs from the twin", () => {
        return `${name} has loaded ${source}, and at index ${appliedIndex}: ${difference}`;
      });
    }
    if (loaded.committedAtStart !== null && member.isServing) {
      const committed = loaded.committedAtStart;
      loaded.committedAtStart = null;
      this.#world.check(appliedIndex >= committed, "stale read", () => {
        return `${machine.name} serves at index ${appliedIndex}, although ${committed} were committed before it started`;
      });
    }
    this.#expectConsistent(machine, member, appliedIndex);
    const metadataIndex = this.#model.metadataIndexAt(appliedIndex);
    if (metadataIndex === loaded.metadataIndex) return;
    loaded.metadataIndex = metadataIndex;
    this.#expectMetadata(machine, member, metadataIndex);
  }

  /** Compares the keys and leases of a member with the reference model, unless they are being changed. */
  check({ number, name, member }: Observed): void {
    if (member === null || member.isBetweenSlices || this.#loaded[number]?.isNew !== false) return;
    const { appliedIndex } = member.status;
    const difference = this.#difference(member, appliedIndex);
    this.#world.check(difference === null, "state differs from the twin", () => {
      return `${name} at index ${appliedIndex}: ${difference}`;
    });
  }

  /** The first difference between a member's history and the reference model's; null if there is none. */
  historyDifference({ store }: Member): string | null {
    for (let at = Math.max(2, store.compactedRevision); at <= store.revision; at++) {
      const changes = store.changesAt(at as Revision);
      const held = this.#model.changesAt(at);
      if (changes.length !== held.length || !changes.every((kv, i) => isSame(kv, held[i] ?? null)))
        return `different changes at revision ${at}`;
    }
    return null;
  }

  #difference({ store, leases }: Member, index: number): string | null {
    const model = this.#model;
    const [revision, compacted] = [model.revisionAt(index), model.compactedAt(index)];
    if (store.compactedRevision !== compacted) return `compacted at ${store.compactedRevision}, not ${compacted}`;
    if (store.revision !== revision) return `revision ${store.revision}, not ${revision}`;
    for (const key of model.keys) {
      const [kv, held] = [store.get(bytesOf(key), store.revision), model.get(key, revision)];
      if (!isSame(kv, held)) return `${key} is ${formatKeyValue(kv)}, not ${formatKeyValue(held)}`;
    }
    return leasesDifference(leases, model, index);
  }

  /** Checks what must follow from the applied entries. */
  #expectConsistent(
    { number, name, storage, process, runningUs }: Observed,
    member: Member,
    appliedIndex: number,
  ): void {
    // The next commit of the store is stamped with this index, and a restart replays what follows it.
    const buffered = storage?.buffer.appliedIndex ?? appliedIndex;
    if (buffered < appliedIndex)
      this.#world.fail("went back", `${name} has applied ${appliedIndex}, but its write buffer is at ${buffered}`);
    if (member.members.removed.size === 0 || !member.members.removed.has(memberId(number))) return;
    const loaded = this.#loaded[number] as Loaded;
    loaded.removedUs ??= runningUs;
    if (runningUs - loaded.removedUs > REMOVED_MAX_US && process?.isStopping === false)
      this.#world.fail("not live", `${name} is still running, long after it has applied its own removal`);
  }

  #expectMetadata({ name }: Observed, member: Member, index: number): void {
    const text = metadataOf(member);
    const first = this.#metadata.get(index) ?? { text, name };
    this.#metadata.set(index, first);
    this.#world.check(text === first.text, "members disagree", () => {
      return `after entry ${index}, ${name} has ${text}, but ${first.name} had ${first.text}`;
    });
    const list = member.members.list();
    const listed = configurationOf(list);
    this.#world.check(isSameConfiguration(listed, this.#safety.configurationAt(index)), "members disagree", () => {
      return `after entry ${index}, ${name} lists ${list.map(describeMember).join("; ")}, which is not the configuration`;
    });
    const { learnersMax = Number.POSITIVE_INFINITY } = this.#world.scenario;
    this.#world.check(listed.learners.length <= learnersMax, "changes overlap", () => {
      return `after entry ${index}, the cluster has ${listed.learners.length} learners, but allows ${learnersMax}`;
    });
  }

  /** Old URLs keep working in the simulator, so a transport with outdated peers would otherwise go unnoticed. */
  #expectPeers({ number, name, tap }: Observed, { members, configuration }: Member): void {
    const self = memberId(number);
    for (const { id, peerUrls } of members.list())
      if (id !== self && tap.peers.get(id) !== peerUrls && tap.peers.get(id)?.join() !== peerUrls.join()) {
        const latest = this.#safety.logsOf(number).written.configured.at(-1)?.index ?? 0;
        // An update that is not applied yet may be in use already.
        if (tap.peers.has(id) && latest > (this.#loaded[number] as Loaded).metadataIndex) continue;
        this.#world.fail("members disagree", `${name} lists ${nameOf(id)} at ${peerUrls}, but its transport does not`);
      }
    for (const id of configuration.voters)
      if (id !== self && !tap.peers.has(id))
        this.#world.fail(
          "members disagree",
          `${name} has the voter ${nameOf(id)}, but its transport has no URL for it`,
        );
    if (tap.removed.size !== members.removed.size)
      this.#world.fail("members disagree", `the transport of ${name} does not know all removed members`);
  }
}

function metadataOf({ members, alarms, users, v2 }: Member): string {
  return [
    `members ${members.list().map(describeMember).join("; ")}`,
    `removed [${[...members.removed].map(nameOf).sort()}]`,
    `downgrade ${members.downgradeTarget}`,
    `alarms [${alarms.raised.map(({ memberId }) => memberId)}]`,
    `roles [${[...users.roleNames].sort()}] of revision ${users.revision}`,
    `${v2.tree.bytes} bytes of v2 keys`,
  ].join(", ");
}

function describeMember({ id, name, clientUrls, peerUrls, isLearner }: ClusterMember): string {
  return `${id} ${name}${isLearner ? " (learner)" : ""} ${clientUrls.join()} ${peerUrls.join()}`;
}
