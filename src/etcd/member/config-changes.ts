/**
 * Tracks pending membership changes. Each completes exactly once: when it is applied locally, is rejected, or times
 * out.
 */
import { equalBytes } from "../../base/bytes.ts";
import { ETCD_ERRORS, type EtcdError } from "../errors.ts";
import type { Change, ChangeRefusal } from "../model.ts";

export interface ChangeProposal {
  readonly id: number;
  readonly change: Change;
  /** The config entry's context: the encoded member for an add or update, otherwise empty. */
  readonly context: Uint8Array;
}

interface Waiting extends ChangeProposal {
  readonly deadlineMs: number;
  readonly resolve: (error: EtcdError | null) => void;
  /** False until the change is handed to the Raft core, and again after a transient rejection. */
  isProposed: boolean;
}

const WAITING_MAX = 64;

/** etcd's error for each reason to reject a change. Null marks a transient reason: the change is retried. */
const ERROR_OF_REFUSAL: Readonly<Record<ChangeRefusal, EtcdError | null>> = {
  "member-exists": ETCD_ERRORS.memberExists,
  "member-unknown": ETCD_ERRORS.memberNotFound,
  "not-a-learner": ETCD_ERRORS.memberNotLearner,
  "last-voter": ETCD_ERRORS.notEnoughStarted,
  "too-many-members": ETCD_ERRORS.tooManyRequests,
  "peer-url-exists": ETCD_ERRORS.peerUrlExists,
  "too-many-learners": ETCD_ERRORS.tooManyLearners,
  "learner-behind": ETCD_ERRORS.learnerNotReady,
  "change-pending": null,
  "no-leader": null,
};

export class ConfigChanges {
  /** Pending changes by id, in deadline order. */
  readonly #waiting = new Map<number, Waiting>();
  #lastId = 0;

  /** Registers a change. Resolves with null once it is applied, or with an error. */
  add(change: Change, context: Uint8Array, deadlineMs: number): Promise<EtcdError | null> {
    if (this.#waiting.size >= WAITING_MAX) return Promise.resolve(ETCD_ERRORS.tooManyRequests);
    const id = ++this.#lastId;
    return new Promise((resolve) => {
      this.#waiting.set(id, { id, change, context, deadlineMs, resolve, isProposed: false });
    });
  }

  /** Returns the changes to propose to the Raft core, for the first time or as a retry. */
  takeWaiting(): readonly ChangeProposal[] {
    const waiting = [...this.#waiting.values()].filter(({ isProposed }) => !isProposed);
    for (const each of waiting) each.isProposed = true;
    return waiting;
  }

  /** Handles a change that was definitely not appended: fails it, or marks it for retry. */
  refused(id: number, reason: ChangeRefusal): void {
    const waiting = this.#waiting.get(id);
    if (waiting === undefined) return;
    const error = ERROR_OF_REFUSAL[reason];
    if (error === null) waiting.isProposed = false;
    else this.#end(waiting, error);
  }

  /** Completes every pending request for this change, whichever member proposed the applied entry. */
  applied({ kind, member }: Change, context: Uint8Array): void {
    for (const waiting of this.#waiting.values()) {
      const { change } = waiting;
      if (change.kind !== kind || change.member !== member) continue;
      if (kind !== "update" || equalBytes(waiting.context, context)) this.#end(waiting, null);
    }
  }

  /**
   * Fails changes past their deadline. One that was proposed may still be applied, so it gets the indefinite timeout
   * error.
   */
  expire(nowMs: number): void {
    for (const waiting of this.#waiting.values()) {
      if (waiting.deadlineMs > nowMs) return;
      this.#end(waiting, waiting.isProposed ? ETCD_ERRORS.timeout : ETCD_ERRORS.noLeader);
    }
  }

  stop(): void {
    for (const waiting of this.#waiting.values()) this.#end(waiting, ETCD_ERRORS.stopped);
  }

  #end(waiting: Waiting, error: EtcdError | null): void {
    this.#waiting.delete(waiting.id);
    waiting.resolve(error);
  }
}
