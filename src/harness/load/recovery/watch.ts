/** The watch stream of one attempt of the recovery probe. */
import type { ClientStream } from "../../../grpc/connection.ts";
import { FilterType, WatchCreateRequest, WatchRequest, type WatchResponse } from "../../../proto/gen/etcdserverpb.ts";
import { Watch } from "../../../proto/gen/rpc.ts";
import { DEADLINE_REASON } from "../../model/history.ts";
import { type ProbeAttempt, ProbeError } from "./attempt.ts";

/** The interval at which Kubernetes repeats a progress request, which etcd drops while the stream lags. */
const PROGRESS_EVERY_MS = 100;

/** Runs `use` with a new stream, and then cancels it. Failures count as those of `shape`, unless they name another. */
export async function withWatchStream(
  attempt: ProbeAttempt,
  shape: string,
  use: (stream: ProbeWatches) => Promise<void>,
): Promise<void> {
  await attempt.options.pace();
  const stream = new ProbeWatches(attempt, shape);
  await use(stream).finally(() => stream.close());
}

/** Every method rejects with `ProbeError`. Only one may be in progress. */
class ProbeWatches {
  readonly #attempt: ProbeAttempt;
  readonly #shape: string;
  readonly #stream: ClientStream<WatchRequest>;
  /** The responses that no method has taken. The probe writes a key at most twice per stream. */
  readonly #responses: WatchResponse[] = [];
  #end: ProbeError | null = null;
  #wake: () => void = () => {};

  constructor(attempt: ProbeAttempt, shape: string) {
    this.#attempt = attempt;
    this.#shape = shape;
    this.#stream = attempt.connection(shape).stream(
      Watch.Watch,
      {},
      {
        message: (response) => {
          this.#responses.push(response);
          this.#wake();
        },
        closed: (error) => {
          this.#end = new ProbeError(shape, error ?? "the member ended the stream");
          this.#wake();
        },
      },
    );
  }

  /** Creates a watch of the attempt's key, with options that vary between attempts. Resolves with its id. */
  async create(startRevision: number): Promise<bigint> {
    const { key, range, options } = this.#attempt;
    const isKubernetes = options.profile === "kubernetes";
    const has = (bit: number): boolean => (options.variant & bit) !== 0;
    const value = WatchCreateRequest.create({
      ...(has(1) ? range : { key }),
      startRevision,
      prevKv: isKubernetes || has(2),
      progressNotify: isKubernetes,
      filters: !isKubernetes && has(4) ? [FilterType.NODELETE] : [],
    });
    this.#stream.send(WatchRequest.create({ requestUnion: { kind: "createRequest", value } }));
    const shape = startRevision > 0 ? "watch-from-revision" : "watch-from-now";
    const { canceled, cancelReason, watchId } = await this.#next(shape, ({ created }) => created);
    if (canceled) throw new ProbeError(shape, `canceled: ${cancelReason}`);
    return watchId;
  }

  /** Waits until a watch has delivered the change at `revision`. */
  async event(id: bigint, revision: number): Promise<void> {
    const isDecisive = ({ watchId, canceled, events }: WatchResponse): boolean =>
      watchId === id && (canceled || events.some(({ kv }) => (kv?.modRevision ?? 0) >= revision));
    const response = await this.#next(this.#shape, isDecisive, "the watch received no event for an acknowledged write");
    if (response.canceled) throw new ProbeError(this.#shape, `canceled: ${response.cancelReason}`);
  }

  async cancel(watchId: bigint): Promise<void> {
    this.#stream.send(WatchRequest.create({ requestUnion: { kind: "cancelRequest", value: { watchId } } }));
    await this.#next("watch-cancel", (response) => response.canceled && response.watchId === watchId);
  }

  async progress(): Promise<void> {
    const { clock } = this.#attempt.options;
    const request = (): void => {
      this.#stream.send(WatchRequest.create({ requestUnion: { kind: "progressRequest", value: {} } }));
      timer = clock.after(PROGRESS_EVERY_MS, request);
    };
    let timer = clock.after(0, request);
    const isProgress = ({ created, canceled, events }: WatchResponse): boolean =>
      !created && !canceled && events.length === 0;
    await this.#next("watch-progress", isProgress).finally(() => timer.cancel());
  }

  close(): void {
    this.#stream.cancel();
  }

  async #next(
    shape: string,
    isWanted: (response: WatchResponse) => boolean,
    silence: string = DEADLINE_REASON,
  ): Promise<WatchResponse> {
    const { clock, deadlineMs } = this.#attempt.options;
    let isLate = false;
    const timer = clock.after(deadlineMs, () => {
      isLate = true;
      this.#wake();
    });
    try {
      for (;;) {
        const at = this.#responses.findIndex(isWanted);
        if (at >= 0) return this.#responses.splice(at, 1)[0] as WatchResponse;
        if (this.#end !== null) throw this.#end;
        if (isLate) throw new ProbeError(shape, silence);
        await new Promise<void>((resolve) => {
          this.#wake = resolve;
        });
      }
    } finally {
      timer.cancel();
    }
  }
}
