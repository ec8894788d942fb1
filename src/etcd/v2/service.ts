/**
 * Serves v2 reads, waits and writes on one member, and proposes the expiry of TTLs while that member leads. Every
 * member runs it, since any may become the leader; --enable-v2 only decides whether clients can reach it.
 *
 * An older release exits on a v2 entry, so none is proposed unless every member is known to apply it: the member is
 * connected and says so, or an earlier v2 entry recorded that it did and it has not said otherwise since. The record
 * keeps writes available while a member is down.
 *
 * If an older release skipped a v2 entry instead of exiting, it would have a wrong tree after its upgrade.
 */
import { assert } from "../../base/assert.ts";
import { hex, type MemberId, type Term } from "../../base/ids.ts";
import type { Clock, Timer } from "../../env/clock.ts";
import { V2Action, V2Command } from "../../proto/gen/v2pb.ts";
import { textOf } from "../backend/sorted.ts";
import { ETCD_ERRORS, type EtcdError, isEtcdError } from "../errors.ts";
import type { MemberStatus, V2Support } from "../model.ts";
import { AUTH_ENABLED, inOrderKey, isV2Error, needsSpace, type V2Error, type V2Event, v2Error } from "./model.ts";
import type { V2Store } from "./store.ts";
import { StoreCounts } from "./store-counts.ts";
import { type Listing, sizeOf } from "./tree.ts";
import { V2Waiters, type WaitRequest } from "./waiters.ts";

type Outcome = { readonly kind: string; readonly error?: EtcdError; readonly result?: V2Event | V2Error | null };

/** The part of `Member` that this service uses. */
export interface V2Member {
  readonly v2: V2Store;
  readonly users: { readonly isEnabled: boolean };
  readonly status: MemberStatus;
  readonly isServing: boolean;
  read<Response>(
    serializable: boolean,
    run: () => Response | EtcdError,
  ): Promise<EtcdError | (() => Response | EtcdError)>;
  write(command: { readonly v2: V2Command }): Promise<Outcome>;
  proposeAsLeader(command: { readonly v2: V2Command }, term: Term): Promise<Outcome>;
}

export interface V2ServiceOptions {
  readonly member: V2Member;
  readonly clock: Clock;
  /** What each other member's connection says about v2, including members whose addition is not yet committed. */
  readonly peers: () => ReadonlyMap<MemberId, V2Support>;
  /** Returns null if this many more bytes fit the quota. Otherwise raises NOSPACE and resolves with the error. */
  readonly checkQuota: (bytes: number) => Promise<EtcdError> | null;
  /** Default: 256 MiB. Tests use less. */
  readonly treeMaxBytes?: number;
}

/** A client's command, without what the service adds. */
export interface V2Write extends Partial<Omit<V2Command, "timeMs" | "expiresMs" | "members">> {
  readonly ttlSeconds?: number | null;
}

export interface V2Read {
  readonly listing: Listing;
  /** The size of the listed nodes, as `sizeOf` counts it. */
  readonly bytes: number;
  readonly index: number;
}

/** The tree is in memory, where the quota's default of 2 GiB would not fit. This allows about 500,000 small nodes. */
export const TREE_MAX_BYTES: number = 256 * 1024 ** 2;
const WAITERS_MAX = 10_000;
/** The interval at which the leader looks for expired nodes, as in etcd. */
const SCAN_MS = 500;
const NOT_CONNECTED = "is not connected, and may run a release without the v2 API";
/** How long a write is held for a member to connect, how often it checks, and how many writes are held at most. */
const CONNECT_TIMEOUT_MS = 5_000;
const CONNECT_POLL_MS = 100;
const HELD_WRITES_MAX = 1_000;

export class V2Service {
  readonly waiters: V2Waiters;
  readonly counts: StoreCounts = new StoreCounts();
  readonly #options: V2ServiceOptions;
  #timer: Timer;
  #isExpiring = false;
  #heldWrites = 0;

  constructor(options: V2ServiceOptions) {
    this.#options = options;
    const { member, clock } = options;
    this.waiters = new V2Waiters(member.v2, () => !member.users.isEnabled);
    member.v2.observer = {
      applied: (action, result, removed) => {
        this.counts.applied(action, !isV2Error(result));
        if (!isV2Error(result)) this.waiters.notify(result, removed);
      },
      replaced: () => this.waiters.replaced(),
    };
    this.#timer = clock.after(SCAN_MS, () => this.#scan());
  }

  stop(): void {
    this.#timer.cancel();
    this.waiters.endAll();
  }

  /**
   * Runs `run` on this member's state, unless authentication is enabled in it. With `quorum`, that state includes every
   * write that was acknowledged before the call.
   */
  async guarded<Result extends object>(quorum: boolean, run: () => Result): Promise<Result | V2Error> {
    const { member } = this.#options;
    const read = await member.read(!quorum, () => ({ result: member.users.isEnabled ? AUTH_ENABLED : run() }));
    const found = typeof read === "function" ? read() : read;
    return isEtcdError(found) ? errorOf(found) : found.result;
  }

  get(key: string, options: { readonly recursive: boolean; readonly quorum: boolean }): Promise<V2Read | V2Error> {
    const { v2 } = this.#options.member;
    return this.guarded(options.quorum, () => {
      const node = v2.find(key);
      this.counts.read(!isV2Error(node));
      return isV2Error(node) ? node : { ...v2.tree.list(node, options.recursive), index: v2.history.index };
    });
  }

  /** Checks a wait, and resolves with the request to pass to `waiters.add`. A `fromIndex` of 0 means from now on. */
  admitWait(request: Omit<WaitRequest, "startIndex">): Promise<WaitRequest | V2Error> {
    return this.guarded(false, () => {
      const { index, oldestIndex } = this.#options.member.v2.history;
      const fromIndex = request.fromIndex || index + 1;
      if (fromIndex < oldestIndex)
        return v2Error("historyCleared", `the requested history has been cleared [${oldestIndex}/${fromIndex}]`, index);
      if (this.waiters.size >= WAITERS_MAX) return errorOf(ETCD_ERRORS.tooManyRequests);
      return { ...request, fromIndex, startIndex: index };
    });
  }

  /** Resolves with the event once it is applied here. After error 300, the write may or may not have been applied. */
  async write({ ttlSeconds = null, ...fields }: V2Write): Promise<V2Event | V2Error> {
    const { member, clock, checkQuota } = this.#options;
    const recorded = await this.#awaitMembers();
    if (isV2Error(recorded)) return recorded;
    const timeMs = Math.floor(clock.wallMs());
    const expiresMs = ttlSeconds === null ? 0 : timeMs + 1000 * ttlSeconds;
    const v2 = V2Command.create({ ...fields, ...recorded, timeMs, expiresMs });
    const { added, replaced } = this.#costOf(v2);
    const { treeMaxBytes = TREE_MAX_BYTES } = this.#options;
    if (added > replaced && member.v2.tree.bytes + added - replaced > treeMaxBytes)
      return v2Error("raftInternal", `etcdserver: the v2 store is full (limit: ${treeMaxBytes} bytes)`);
    const noSpace = checkQuota(added);
    if (noSpace !== null) return errorOf(await noSpace);
    const { error, result = null } = await member.write({ v2 });
    if (error !== undefined) return errorOf(error);
    assert(result !== null, "a client's v2 command has a result");
    return result;
  }

  /** The bytes that a command would add to the current tree, and those that it would replace. */
  #costOf(command: V2Command): { readonly added: number; readonly replaced: number } {
    if (!needsSpace(command)) return { added: 0, replaced: 0 };
    const key = textOf(command.key);
    const { node, missing } = this.#options.member.v2.tree.nearest(command.inOrder ? inOrderKey(key, 0) : key);
    const keys = missing.length === 0 ? [key] : missing;
    const added = keys.reduce((sum, each) => sum + sizeOf({ key: each, value: "" }), command.value.length);
    return { added, replaced: missing.length === 0 ? sizeOf(node) : 0 };
  }

  /**
   * Like `#checkMembers`, but first gives members that are not connected some time, since they may just be starting.
   * Without the read barrier, a lagging member could overlook an older release that has joined.
   */
  async #awaitMembers(): Promise<Pick<V2Command, "members"> | V2Error> {
    const { clock } = this.#options;
    const deadlineMs = clock.monotonicMs() + CONNECT_TIMEOUT_MS;
    for (;;) {
      const checked = await this.guarded(true, () => this.#checkMembers());
      const mayPass = isV2Error(checked) && checked.cause.endsWith(NOT_CONNECTED);
      if (!mayPass || clock.monotonicMs() >= deadlineMs || this.#heldWrites >= HELD_WRITES_MAX) return checked;
      this.#heldWrites++;
      await new Promise<void>((resolve) => clock.after(CONNECT_POLL_MS, resolve));
      this.#heldWrites--;
    }
  }

  /** Fails unless every member is known to apply v2 entries. Returns the members to record, if any is not yet. */
  #checkMembers(): Pick<V2Command, "members"> | V2Error {
    const { member, peers } = this.#options;
    const recorded = member.v2.members;
    const members = [hex(member.status.identity.member)];
    for (const [peer, support] of peers()) {
      const id = hex(peer);
      members.push(id);
      if (support === "yes" || (support === "unknown" && recorded.includes(id))) continue;
      const why = support === "no" ? "runs a release without the v2 API" : NOT_CONNECTED;
      return v2Error("raftInternal", `${ETCD_ERRORS.notCapable.message}: member ${id} ${why}`);
    }
    return { members: members.every((id) => recorded.includes(id)) ? [] : members };
  }

  #scan(): void {
    const { member, clock } = this.#options;
    this.#timer = clock.after(SCAN_MS, () => this.#scan());
    if (member.users.isEnabled) this.waiters.endAll();
    if (member.v2.members.length > 0 && !this.#isExpiring) void this.#expire();
  }

  /**
   * On the leader, proposes its time while any node is due, and records members that have joined. The entry removes
   * only what is due when it is applied, so one from a deposed leader cannot remove a node that was refreshed.
   */
  async #expire(): Promise<void> {
    const { member, clock } = this.#options;
    this.#isExpiring = true;
    while (member.isServing && member.status.role === "leader") {
      const timeMs = Math.floor(clock.wallMs());
      const recorded = this.#checkMembers();
      if (isV2Error(recorded) || (recorded.members.length === 0 && member.v2.tree.due(timeMs) === null)) break;
      const v2 = V2Command.create({ action: V2Action.EXPIRE, timeMs, ...recorded });
      if ((await member.proposeAsLeader({ v2 }, member.status.term)).error !== undefined) break;
    }
    this.#isExpiring = false;
  }
}

/** Translates an error of the member. All but an oversized request are "Raft Internal Error", as in etcd. */
export function errorOf(error: EtcdError): V2Error {
  return v2Error(error === ETCD_ERRORS.requestTooLarge ? "invalidForm" : "raftInternal", error.message);
}
