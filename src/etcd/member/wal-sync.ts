/**
 * Appends each Ready to the WAL, and holds back the messages that must wait for its sync (docs/internals/decisions.md,
 * D3). At most one sync is in flight and nothing blocks on it: its completion is just another input to the loop
 * (docs/internals/decisions.md, D2).
 */
import type { AfterSyncMessage, HardState, Ready } from "../model.ts";
import type { SnapshotRecord } from "../wal/record.ts";
import type { MemberStorage } from "./storage.ts";

/** Called when the Ready with this number is synced, or with an error if the WAL has failed. */
export type Persisted = (number: number, error: Error | null) => void;

export class WalSync {
  readonly #storage: MemberStorage;
  readonly #persisted: Persisted;
  #unsaved: HardState | null = null;
  /** Number of the last Ready appended to the WAL. `#durable` is the last one synced. */
  #handedOut = 0;
  #durable = 0;
  /** Messages waiting for the sync of the Ready with that number, oldest first. */
  #held: { readonly number: number; readonly messages: readonly AfterSyncMessage[] }[] = [];

  constructor(storage: MemberStorage, persisted: Persisted) {
    this.#storage = storage;
    this.#persisted = persisted;
  }

  /** Appends a Ready's hard state and entries, preceded by the snapshot's record if there is one. */
  persist(ready: Ready, snapshot: SnapshotRecord | null): void {
    const { number, mustSync, entriesToPersist: entries, messagesAfterPersist: messages } = ready;
    const hardState = ready.hardState ?? this.#unsaved;
    // A changed commit index alone is only a hint, so it is saved with the next batch that needs a sync.
    this.#unsaved = mustSync ? null : hardState;
    if (mustSync) {
      this.#handedOut = number;
      this.#storage.append({ snapshot, hardState, entries }, (error) => this.#synced(number, error));
    }
    if (messages.length > 0) this.#held.push({ number: this.#handedOut, messages });
  }

  #synced(number: number, error: Error | null): void {
    if (error === null) this.#durable = number;
    this.#persisted(number, error);
  }

  /** Removes and returns the held messages whose sync has completed. */
  takeSendable(): readonly AfterSyncMessage[] {
    const sendable: AfterSyncMessage[] = [];
    while (this.#held.length > 0 && (this.#held[0]?.number as number) <= this.#durable)
      sendable.push(...(this.#held.shift()?.messages ?? []));
    return sendable;
  }

  /** Saves any unsaved commit index and closes the storage. For a clean shutdown. */
  async close(): Promise<void> {
    if (this.#unsaved !== null)
      this.#storage.append({ snapshot: null, hardState: this.#unsaved, entries: [] }, () => {});
    this.#unsaved = null;
    await this.#storage.close();
  }
}
