import type { Clock, Timer } from "../../env/clock.ts";
import type { ServerCall, ServerStream } from "../../grpc/server.ts";
import { ETCD_ERRORS } from "../errors.ts";
import { grpcErrorOf } from "./backend-interfaces.ts";

/** After so many looks in a row without a leader streams are ended, as in etcd. */
const LOOKS_MAX = 3;

/** By its metadata a client asks not to be left with a member that has no leader. Of several values the first counts. */
export function wantsLeader({ metadata }: Pick<ServerCall, "metadata">): boolean {
  const wanted = metadata.get("hasleader");
  return wanted !== undefined && /^true(?:,|$)/.test(wanted);
}

type LedStream = Pick<ServerStream<never, never>, "metadata" | "finished" | "abort">;

export interface LedStreamsOptions {
  readonly clock: Clock;
  /** Between two looks. */
  readonly electionMs: number;
  readonly hasLeader: () => boolean;
}

/** The open streams whose clients want a leader behind them: ended with "no leader" when there is none. Owns a timer while it has any. */
export class LedStreams {
  readonly #options: LedStreamsOptions;
  /** Those that are over stay until the next look. */
  readonly #streams = new Set<LedStream>();
  #timer: Timer | null = null;
  #looks = 0;

  constructor(options: LedStreamsOptions) {
    this.#options = options;
  }

  /** False: there is no leader now, and the stream has been ended. */
  admit(stream: LedStream): boolean {
    if (!wantsLeader(stream)) return true;
    if (!this.#options.hasLeader()) {
      stream.abort(grpcErrorOf(ETCD_ERRORS.noLeader));
      return false;
    }
    this.#streams.add(stream);
    if (this.#timer === null) this.#wait();
    return true;
  }

  /** Forgets all streams. */
  close(): void {
    this.#timer?.cancel();
    this.#timer = null;
    this.#streams.clear();
  }

  #wait(): void {
    this.#timer = this.#options.clock.after(this.#options.electionMs, () => this.#look());
  }

  #look(): void {
    this.#timer = null;
    this.#looks = this.#options.hasLeader() ? 0 : this.#looks + 1;
    const isOver = this.#looks >= LOOKS_MAX;
    for (const stream of this.#streams) {
      if (isOver && !stream.finished) stream.abort(grpcErrorOf(ETCD_ERRORS.noLeader));
      if (stream.finished) this.#streams.delete(stream);
    }
    if (this.#streams.size > 0) this.#wait();
    else this.#looks = 0;
  }
}
