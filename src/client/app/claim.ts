/** A key that a session holds, from its acquisition until it is released or lost. */
import { GrpcError } from "../../grpc/status.ts";
import { EventType, type KeyValue } from "../../proto/gen/mvccpb.ts";
import { KV } from "../../proto/gen/rpc.ts";
import { Cancellation } from "../cancellation.ts";
import { isTransient } from "../errors.ts";
import { type Found, follow, type QueueOptions, RETRY_PAUSE_MS } from "../wait-queue.ts";
import { OwnershipLost } from "./errors.ts";

/** @internal */
export interface ClaimOptions {
  readonly queues: QueueOptions;
  readonly key: Uint8Array;
  /** The key as the application sees it. */
  readonly label: string;
  readonly lease: bigint;
  /** Deletes the key, and lets the session's next caller have it. Never rejects. */
  readonly vacate: () => Promise<void>;
}

/** @internal */
export class Claim {
  readonly key: Uint8Array;
  readonly label: string;
  readonly createRevision: number;
  readonly #options: ClaimOptions;
  readonly #lost = new AbortController();
  readonly #monitoring: Cancellation;
  #releasing: Promise<void> | null = null;

  /** `kv` is the key as of the revision in `header`. */
  constructor(options: ClaimOptions, { header, kv }: Found & { readonly kv: KeyValue }) {
    this.key = options.key;
    this.label = options.label;
    this.createRevision = kv.createRevision;
    this.#options = options;
    this.#monitoring = new Cancellation(options.queues.clock);
    this.#monitor(header).then(
      () => this.#giveUp(new OwnershipLost(`${this.label} was deleted or taken over`)),
      // A key that cannot be read cannot be relied on.
      (cause) => this.#giveUp(new OwnershipLost(`${this.label} can no longer be read`, { cause })),
    );
  }

  get signal(): AbortSignal {
    return this.#lost.signal;
  }

  /** Aborts the signal, but leaves the key: the holder may need the rest of the lease to stop its work. */
  abort(reason: unknown): void {
    this.#monitoring.cancel();
    this.#lost.abort(reason);
  }

  release(): Promise<void> {
    if (!this.signal.aborted) this.abort(new OwnershipLost(`${this.label} was released`));
    this.#releasing ??= this.#options.vacate();
    return this.#releasing;
  }

  #giveUp(reason: OwnershipLost): void {
    if (this.signal.aborted) return;
    this.abort(reason);
    void this.release();
  }

  #isOwn(kv: KeyValue | null | undefined): boolean {
    return kv?.createRevision === this.createRevision && kv.lease === this.#options.lease;
  }

  /** Resolves when the key is gone or has another owner. */
  async #monitor(since: Found["header"]): Promise<void> {
    const { queues, key } = this.#options;
    for (let header = since; ;) {
      let isLost = false;
      await follow(queues, [{ key }], header, this.#monitoring, (events) => {
        isLost = events.some(({ type, kv }) => type === EventType.DELETE || !this.#isOwn(kv));
        return isLost;
      });
      if (isLost) return;
      try {
        const response = await this.#monitoring.race(queues.caller.call(KV.Range, { key }, "read"));
        if (!this.#isOwn(response.kvs[0])) return;
        header = response.header;
      } catch (error) {
        // During an outage, the session's timer decides how long the key can be relied on.
        if (!(error instanceof GrpcError && isTransient(error))) throw error;
        await this.#monitoring.pause(RETRY_PAUSE_MS);
      }
    }
  }
}
