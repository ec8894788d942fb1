/**
 * The state machine: applies committed commands one at a time, in log order, and is the only writer of state. It
 * depends only on the command and the state, so all members that applied the same commands have the same state
 * (docs/internals/decisions.md, D1).
 *
 * `apply` returns an outcome and events. The outcome's kind is one of:
 * - the command's own kind, with its `response`
 * - "none": the command has no response
 * - "refused": the command failed with `error` and had no effect
 * - "over-budget": the command was applied in full, but its response exceeds the read budget
 *
 * The events are the changes of the new revision, for the watch hub. They are empty if no key changed.
 *
 * A deletion, transaction or lease revocation may need more than one slice. Its result is then unfinished, and the
 * caller must `resume` it until it is finished. Meanwhile readers see the state before the command. Where the slices
 * end has no influence on the resulting state.
 */
import { assert } from "../../base/assert.ts";
import type { LogIndex, MemberId } from "../../base/ids.ts";
import type {
  AlarmResponse,
  AuthenticateResponse,
  AuthUserAddResponse,
  CompactionResponse,
  DeleteRangeResponse,
  InternalRaftRequest,
  LeaseGrantResponse,
  LeaseRevokeResponse,
  PutResponse,
  TxnResponse,
} from "../../proto/gen/etcdserverpb.ts";
import { V2Action } from "../../proto/gen/v2pb.ts";
import type { Users } from "../auth/users.ts";
import type { Alarms } from "../cluster/alarms.ts";
import { type EtcdError, isEtcdError } from "../errors.ts";
import type { Leases } from "../lease/leases.ts";
import { ANONYMOUS, SLICE_LIMITS, type SliceLimits } from "../model.ts";
import type { MvccStore } from "../mvcc/store.ts";
import type { RevisionChanges } from "../mvcc/view.ts";
import { AUTH_ENABLED, type V2Error, type V2Event } from "../v2/model.ts";
import type { V2Store } from "../v2/store.ts";
import { checkAlarms } from "./alarm.ts";
import { applyAuth, applyLogin } from "./auth.ts";
import { applyCompaction } from "./compaction.ts";
import type { MakeHeader } from "./header.ts";
import { applyLeaseCheckpoint, applyLeaseGrant, applyLeaseRevoke } from "./lease.ts";
import { authorizeCommand, authorizeLease } from "./permission.ts";
import { READ_MAX_BYTES, ReadBudget } from "./read-budget.ts";
import { SliceMeter, type Slices } from "./slices.ts";
import { applyTxn } from "./txn.ts";
import { applyDeleteRange, applyPut, type WriteState } from "./write.ts";

/** The part of the cluster membership that commands modify. */
export interface ClusterState {
  /** Records a member's published name and client URLs. Unknown and removed members are ignored. */
  setAttributes(member: MemberId, name: string, clientUrls: readonly string[]): void;
  /** Sets the downgrade's target version; null cancels the downgrade. */
  setDowngrade(target: string | null): void;
}

export type Outcome =
  | { readonly kind: "put"; readonly response: PutResponse }
  | { readonly kind: "deleteRange"; readonly response: DeleteRangeResponse }
  | { readonly kind: "txn"; readonly response: TxnResponse }
  | { readonly kind: "compaction"; readonly response: CompactionResponse }
  | { readonly kind: "leaseGrant"; readonly response: LeaseGrantResponse }
  | { readonly kind: "leaseRevoke"; readonly response: LeaseRevokeResponse }
  | { readonly kind: "alarm"; readonly response: AlarmResponse }
  /** Any change to users or roles. Their responses all consist of just a header. */
  | { readonly kind: "auth"; readonly response: AuthUserAddResponse }
  | { readonly kind: "authenticate"; readonly response: AuthenticateResponse }
  | { readonly kind: "v2"; readonly result: V2Event | V2Error | null }
  | { readonly kind: "none" }
  | { readonly kind: "over-budget" }
  | { readonly kind: "refused"; readonly error: EtcdError };

export interface ApplyResult {
  /** False if the command needs another slice. The other fields are then empty. */
  readonly isFinished: boolean;
  readonly outcome: Outcome;
  /** An empty list if the command made no revision. */
  readonly changes: RevisionChanges;
}

export interface ApplierOptions {
  readonly store: MvccStore;
  readonly leases: Leases;
  readonly alarms: Alarms;
  readonly users: Users;
  readonly cluster: ClusterState;
  readonly v2: V2Store;
  /** Builds response headers, which are member-specific and never become part of the replicated state. */
  readonly makeHeader: MakeHeader;
  readonly sliceLimits?: SliceLimits;
}

const OVER_BUDGET: Outcome = { kind: "over-budget" };
const UNFINISHED: ApplyResult = { isFinished: false, outcome: { kind: "none" }, changes: [] };

export class Applier {
  readonly #options: ApplierOptions;
  readonly #state: WriteState;
  /** The remaining slices of the unfinished command. */
  #unfinished: Slices<Outcome> | null = null;

  constructor(options: ApplierOptions) {
    this.#options = options;
    const { store, leases, sliceLimits = SLICE_LIMITS } = options;
    this.#state = { store, leases, meter: new SliceMeter(sliceLimits) };
  }

  /** The share of a slice that the last `apply` or `resume` used. */
  get sliceUsed(): number {
    return this.#state.meter.used;
  }

  /**
   * Applies the command of the entry at `index`, or its first slice. `reads` limits the response of a transaction or
   * deletion, never its effect.
   */
  apply(
    command: InternalRaftRequest,
    index: LogIndex,
    reads: ReadBudget = new ReadBudget(this.#options.store, READ_MAX_BYTES),
  ): ApplyResult {
    assert(this.#unfinished === null, "commands are applied one at a time");
    this.#state.meter.reset();
    const error = checkAlarms(this.#options.alarms, command) ?? authorizeCommand(this.#options, command);
    if (error !== null) return this.#commit({ kind: "refused", error });
    const isSliced = command.put === null && (command.deleteRange ?? command.txn ?? command.leaseRevoke) !== null;
    return isSliced ? this.#step(this.#runInSlices(command, reads)) : this.#commit(this.#run(command, index));
  }

  /** Applies the next slice of the unfinished command. */
  resume(): ApplyResult {
    const slices = this.#unfinished;
    assert(slices !== null, "only an unfinished command is resumed");
    this.#unfinished = null;
    this.#state.meter.reset();
    this.#state.store.resume();
    return this.#step(slices);
  }

  /** Forgets the unfinished command, if any. Its changes stay hidden until the store and the leases are loaded anew. */
  abandon(): void {
    this.#unfinished = null;
  }

  #step(slices: Slices<Outcome>): ApplyResult {
    const slice = slices.next();
    if (slice.done === true) return this.#commit(slice.value);
    this.#unfinished = slices;
    this.#state.store.suspend();
    return UNFINISHED;
  }

  #commit(outcome: Outcome): ApplyResult {
    const { store, leases } = this.#state;
    const { revision, unheldKeys } = store;
    const events = store.commit();
    leases.commit();
    assert(outcome.kind !== "refused" || store.revision === revision, "a refused command has no effect");
    return { isFinished: true, outcome, changes: unheldKeys ?? events };
  }

  *#runInSlices(command: InternalRaftRequest, reads: ReadBudget): Slices<Outcome> {
    const { makeHeader } = this.#options;
    const state = this.#state;
    if (command.deleteRange !== null) {
      const response = yield* applyDeleteRange(state, command.deleteRange, makeHeader, reads);
      return reads.isExceeded ? OVER_BUDGET : { kind: "deleteRange", response };
    }
    if (command.txn !== null) {
      const result = yield* applyTxn(state, command.txn, makeHeader, reads);
      if (isEtcdError(result)) return { kind: "refused", error: result };
      return reads.isExceeded ? OVER_BUDGET : { kind: "txn", response: result };
    }
    const { leaseRevoke, header } = command;
    assert(leaseRevoke !== null, "a sliced command is a deletion, a transaction or a revocation");
    const result =
      authorizeLease(this.#options, header ?? ANONYMOUS, "write", leaseRevoke.id) ??
      (yield* applyLeaseRevoke(state, leaseRevoke, makeHeader));
    return isEtcdError(result) ? { kind: "refused", error: result } : { kind: "leaseRevoke", response: result };
  }

  #run(command: InternalRaftRequest, index: LogIndex): Outcome {
    const { store, leases, alarms, makeHeader } = this.#options;
    if (command.put !== null) {
      const result = applyPut(this.#state, command.put, makeHeader);
      return isEtcdError(result) ? { kind: "refused", error: result } : { kind: "put", response: result };
    }
    if (command.compaction !== null) {
      const result = applyCompaction(store, command.compaction, makeHeader);
      return isEtcdError(result) ? { kind: "refused", error: result } : { kind: "compaction", response: result };
    }
    if (command.leaseGrant !== null) {
      const result = applyLeaseGrant(store, leases, command.leaseGrant, makeHeader);
      return isEtcdError(result) ? { kind: "refused", error: result } : { kind: "leaseGrant", response: result };
    }
    if (command.leaseCheckpoint !== null) {
      applyLeaseCheckpoint(leases, command.leaseCheckpoint);
      return { kind: "none" };
    }
    if (command.alarm !== null) {
      const response = { header: makeHeader(store.revision), alarms: alarms.apply(command.alarm) };
      return { kind: "alarm", response };
    }
    if (command.clusterMemberAttrSet !== null) {
      const { memberId, memberAttributes } = command.clusterMemberAttrSet;
      this.#options.cluster.setAttributes(
        memberId as MemberId,
        memberAttributes?.name ?? "",
        memberAttributes?.clientUrls ?? [],
      );
      return { kind: "none" };
    }
    if (command.downgradeInfoSet !== null) {
      const { enabled, ver } = command.downgradeInfoSet;
      this.#options.cluster.setDowngrade(enabled ? ver : null);
      return { kind: "none" };
    }
    if (command.v2 !== null) {
      // Authentication may have been enabled since the command was proposed. TTLs still expire.
      const isDenied = this.#options.users.isEnabled && command.v2.action !== V2Action.EXPIRE;
      return { kind: "v2", result: isDenied ? AUTH_ENABLED : this.#options.v2.apply(command.v2) };
    }
    return this.#runAuth(command, index);
  }

  #runAuth(command: InternalRaftRequest, index: LogIndex): Outcome {
    const { store, users, makeHeader } = this.#options;
    const header = makeHeader(store.revision);
    if (command.authenticate !== null) {
      const result = applyLogin(users, command.authenticate, index);
      if (isEtcdError(result)) return { kind: "refused", error: result };
      return { kind: "authenticate", response: { header, ...result } };
    }
    const error = applyAuth(users, command);
    if (error === null) return { kind: "auth", response: { header } };
    if (error !== undefined) return { kind: "refused", error };
    // Skipping an unknown command would make this member diverge from those that apply it, so crash instead.
    assert(false, "a committed command is of a kind this server knows", { id: command.header?.id ?? command.id });
  }
}
