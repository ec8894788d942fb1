/** Builds numbered Readys from the core's changes, and tracks which of them the driver has synced. */
import { assert } from "../../base/assert.ts";
import type { HardState, Leadership, LogBase, Ready } from "../model.ts";
import { emptyOutbox, type RaftState } from "./state.ts";
import { type Batch, UnsyncedBatches } from "./unsynced.ts";

export class ReadyBuilder {
  readonly #state: RaftState;
  readonly #unsynced = new UnsyncedBatches();
  #number = 0;
  #snapshot: LogBase | null = null;
  #savedHardState: HardState;
  #knownLeadership: Leadership;

  constructor(state: RaftState, savedHardState: HardState) {
    this.#state = state;
    this.#savedHardState = savedHardState;
    this.#knownLeadership = this.#leadership();
  }

  /** Puts a snapshot, which has replaced the log, into the next Ready. */
  install(snapshot: LogBase): void {
    this.#snapshot = snapshot;
    this.truncated();
  }

  /**
   * Call after the log may have been truncated, so that pending syncs do not mark the replaced entries as persisted.
   */
  truncated(): void {
    this.#unsynced.truncated(this.#state.log.handedOut);
  }

  /**
   * Marks the Readys up to `number` as synced. Returns the newest batch that became durable, or null if there is none.
   */
  persisted(number: number): Batch | null {
    assert(number <= this.#number, "only a Ready that was taken is reported as synced", { number, last: this.#number });
    return this.#unsynced.complete(number);
  }

  /** Returns the next Ready, or null if nothing has changed since the last one. */
  take(): Ready | null {
    const { log, term, vote, outbox } = this.#state;
    const hardState = this.#changedHardState();
    const entriesToPersist = log.takeEntriesToPersist();
    const voteOrTermMoved = term !== this.#savedHardState.term || vote !== this.#savedHardState.vote;
    const snapshot = this.#snapshot;
    const mustSync = voteOrTermMoved || entriesToPersist.length > 0 || snapshot !== null;
    this.#state.outbox = emptyOutbox();
    this.#snapshot = null;
    if (hardState !== null) this.#savedHardState = hardState;
    const ready: Ready = {
      number: this.#number + 1,
      messages: outbox.messages,
      snapshotsToSend: outbox.snapshotsToSend,
      snapshot,
      hardState,
      mustSync,
      entriesToPersist,
      conflict: log.takeConflict(),
      messagesAfterPersist: outbox.messagesAfterPersist,
      entriesToApply: log.takeEntriesToApply(),
      readStates: outbox.readStates,
      droppedProposals: outbox.droppedProposals,
      droppedReads: outbox.droppedReads,
      refusedChanges: outbox.refusedChanges,
      leadership: this.#changedLeadership(),
    };
    if (isEmpty(ready)) return null;
    this.#number++;
    if (mustSync) this.#unsynced.handOut({ number: ready.number, term, vote, index: log.handedOut });
    return ready;
  }

  #changedHardState(): HardState | null {
    const saved = this.#savedHardState;
    const { term, vote, log } = this.#state;
    // The saved commit index never exceeds the synced index, so a torn write cannot leave it beyond the end of the log.
    const commit = log.applicable > saved.commit ? log.applicable : saved.commit;
    if (term === saved.term && vote === saved.vote && commit === saved.commit) return null;
    return { term, vote, commit };
  }

  #changedLeadership(): Leadership | null {
    const known = this.#knownLeadership;
    const { role, term, leader } = this.#state;
    if (role === known.role && term === known.term && leader === known.leader) return null;
    this.#knownLeadership = this.#leadership();
    return this.#knownLeadership;
  }

  #leadership(): Leadership {
    const { role, term, leader } = this.#state;
    return { role, term, leader };
  }
}

function isEmpty(ready: Ready): boolean {
  return (
    ready.hardState === null &&
    ready.leadership === null &&
    ready.messages.length === 0 &&
    ready.entriesToPersist.length === 0 &&
    ready.messagesAfterPersist.length === 0 &&
    ready.entriesToApply.length === 0 &&
    ready.readStates.length === 0 &&
    ready.droppedProposals.length === 0 &&
    ready.droppedReads.length === 0 &&
    ready.refusedChanges.length === 0 &&
    ready.snapshotsToSend.length === 0 &&
    ready.snapshot === null
  );
}
