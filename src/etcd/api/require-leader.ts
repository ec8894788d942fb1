/**
 * Implements etcd's require-leader metadata, with which a client asks to fail rather than wait on a member without a
 * leader.
 */
import type { Clock, Timer } from "../../env/clock.ts";
import type { ServerCall, ServerStream } from "../../grpc/server.ts";
import { ETCD_ERRORS } from "../errors.ts";
import { grpcErrorOf } from "./backend-interfaces.ts";

/** Number of consecutive checks without a leader after which streams are ended, as in etcd. */
const LEADERLESS_CHECKS_MAX = 3;

/** Whether the call has the metadata `hasleader: true`. If the key is repeated, the first value applies. */
export function requiresLeader({ metadata }: Pick<ServerCall, "metadata">): boolean {
  const value = metadata.get("hasleader");
  return value !== undefined && /^true(?:,|$)/.test(value);
}

type TrackedStream = Pick<ServerStream<never, never>, "metadata" | "finished" | "abort">;

export interface RequireLeaderOptions {
  readonly clock: Clock;
  /** Interval between leader checks. */
  readonly electionMs: number;
  readonly hasLeader: () => boolean;
}

/**
 * Tracks the open streams that require a leader, and ends them with "no leader" when it is lost. Runs a timer only
 * while there are such streams.
 */
export class RequireLeaderStreams {
  readonly #options: RequireLeaderOptions;
  /** Finished streams stay in this set until the next check. */
  readonly #streams = new Set<TrackedStream>();
  #timer: Timer | null = null;
  #leaderlessChecks = 0;

  constructor(options: RequireLeaderOptions) {
    this.#options = options;
  }

  /** Starts tracking a stream that requires a leader. If there is none now, ends the stream and returns false. */
  admit(stream: TrackedStream): boolean {
    if (!requiresLeader(stream)) return true;
    if (!this.#options.hasLeader()) {
      stream.abort(grpcErrorOf(ETCD_ERRORS.noLeader));
      return false;
    }
    this.#streams.add(stream);
    if (this.#timer === null) this.#scheduleCheck();
    return true;
  }

  /** Stops the timer and stops tracking all streams, without ending them. */
  close(): void {
    this.#timer?.cancel();
    this.#timer = null;
    this.#streams.clear();
  }

  #scheduleCheck(): void {
    this.#timer = this.#options.clock.after(this.#options.electionMs, () => this.#check());
  }

  #check(): void {
    this.#timer = null;
    this.#leaderlessChecks = this.#options.hasLeader() ? 0 : this.#leaderlessChecks + 1;
    const isLeaderLost = this.#leaderlessChecks >= LEADERLESS_CHECKS_MAX;
    for (const stream of this.#streams) {
      if (isLeaderLost && !stream.finished) stream.abort(grpcErrorOf(ETCD_ERRORS.noLeader));
      if (stream.finished) this.#streams.delete(stream);
    }
    if (this.#streams.size > 0) this.#scheduleCheck();
    else this.#leaderlessChecks = 0;
  }
}
