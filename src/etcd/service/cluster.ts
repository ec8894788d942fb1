/**
 * The Cluster service: validates and proposes membership changes. It first runs etcd's strict reconfiguration check on
 * this member's view of its peers, then checks for conflicts after a read barrier. The Raft leader has the final say:
 * one change at a time, no conflict with earlier ones, and a learner is promoted only once it has caught up.
 */
import type { MemberId } from "../../base/ids.ts";
import type { Clock } from "../../env/clock.ts";
import { addedMemberIdOf } from "../cluster/ids.ts";
import { encodeMember } from "../cluster/member-codec.ts";
import type { MembersView } from "../cluster/members.ts";
import {
  type ConnectedSinceMs,
  parsePeerUrls,
  strictCheckAdd,
  strictCheckPromote,
  strictCheckRemove,
  validateAdd,
  validatePromote,
  validateRemove,
  validateUpdate,
} from "../cluster/validate.ts";
import { ETCD_ERRORS, type EtcdError, isEtcdError } from "../errors.ts";
import type { DeferredRead, Result } from "../member/member.ts";
import type { Change, ClusterMember } from "../model.ts";

/** The part of `Member` that this service uses. */
export interface LocalMember {
  readonly members: MembersView;
  read<Response>(serializable: boolean, run: DeferredRead<Response>): Promise<EtcdError | DeferredRead<Response>>;
  /** Resolves with null once the change is applied locally. */
  changeMembers(change: Change, context: Uint8Array): Promise<EtcdError | null>;
}

export interface ClusterServiceOptions {
  readonly member: LocalMember;
  readonly clock: Clock;
  /** Reports each peer's connection. The local member always counts as connected. */
  readonly connectedSince: ConnectedSinceMs;
  /** etcd's --strict-reconfig-check. */
  readonly isStrict: boolean;
  readonly learnersMax: number;
}

export interface AddedMember {
  readonly member: ClusterMember;
  readonly members: readonly ClusterMember[];
}

/** Maximum number of changes queued on one member. Further ones are rejected. */
const WAITING_MAX = 100;
const NO_CONTEXT = new Uint8Array(0);

type MaybeError = EtcdError | null;

export class ClusterService {
  readonly #options: ClusterServiceOptions;
  #waiting = 0;
  #last: Promise<unknown> = Promise.resolve();

  constructor(options: ClusterServiceOptions) {
    this.#options = options;
  }

  /** `chosenId` is for a member that has picked its own id. */
  async add(urls: readonly string[], isLearner: boolean, chosenId?: MemberId): Promise<Result<AddedMember>> {
    const peerUrls = parsePeerUrls(urls);
    if (peerUrls === null) return ETCD_ERRORS.invalidMemberUrls;
    const { clock, member: local, learnersMax } = this.#options;
    const id = chosenId ?? addedMemberIdOf(peerUrls, clock.wallMs(), local.members.identity.member);
    const member: ClusterMember = { id, name: "", peerUrls, clientUrls: [], isLearner };
    const members = await this.#change({
      change: { kind: isLearner ? "add-learner" : "add-voter", member: id },
      context: encodeMember(member),
      strictCheck: (nowMs, connected) => strictCheckAdd(local.members, isLearner, nowMs, connected),
      validate: () => validateAdd(local.members, member, learnersMax),
    });
    return isEtcdError(members) ? members : { member, members };
  }

  remove(id: MemberId): Promise<Result<readonly ClusterMember[]>> {
    const { member } = this.#options;
    return this.#change({
      change: { kind: "remove", member: id },
      context: NO_CONTEXT,
      strictCheck: (nowMs, connected) => strictCheckRemove(member.members, id, nowMs, connected),
      validate: () => validateRemove(member.members, id),
    });
  }

  promote(id: MemberId): Promise<Result<readonly ClusterMember[]>> {
    const { member } = this.#options;
    return this.#change({
      change: { kind: "promote", member: id },
      context: NO_CONTEXT,
      // If the member cannot be promoted at all, report that rather than "not enough started members".
      strictCheck: () => (validatePromote(member.members, id) === null ? strictCheckPromote(member.members) : null),
      validate: () => validatePromote(member.members, id),
    });
  }

  async update(id: MemberId, urls: readonly string[]): Promise<Result<readonly ClusterMember[]>> {
    const { member: local } = this.#options;
    const peerUrls = parsePeerUrls(urls);
    if (peerUrls === null) return ETCD_ERRORS.invalidMemberUrls;
    return this.#change({
      change: { kind: "update", member: id },
      context: encodeMember({ id, name: "", peerUrls, clientUrls: [], isLearner: false }),
      strictCheck: () => null,
      validate: () => validateUpdate(local.members, id, peerUrls),
    });
  }

  /** Runs changes one at a time, since Raft accepts no change until the previous one is committed. */
  async #change(request: ChangeRequest): Promise<Result<readonly ClusterMember[]>> {
    if (this.#waiting >= WAITING_MAX) return ETCD_ERRORS.tooManyRequests;
    this.#waiting++;
    const done = this.#last.then(() => this.#propose(request));
    // An exception fails this membership change only, not those queued behind it.
    this.#last = done.catch(() => null);
    const error = await done.finally(() => this.#waiting--);
    return error ?? this.#options.member.members.list();
  }

  async #propose({ change, context, strictCheck, validate }: ChangeRequest): Promise<MaybeError> {
    const { member, clock, isStrict, connectedSince } = this.#options;
    if (isStrict) {
      const self = member.members.identity.member;
      const strict = strictCheck(clock.monotonicMs(), (id) =>
        id === self ? Number.NEGATIVE_INFINITY : connectedSince(id),
      );
      if (strict !== null) return strict;
    }
    const read = await member.read(false, () => null);
    if (typeof read !== "function") return read;
    return validate() ?? member.changeMembers(change, context);
  }
}

interface ChangeRequest {
  readonly change: Change;
  readonly context: Uint8Array;
  readonly strictCheck: (nowMs: number, connectedSince: ConnectedSinceMs) => MaybeError;
  readonly validate: () => MaybeError;
}
