/**
 * The interceptor for etcd's require-leader metadata, with which a client asks to fail rather than wait on a member
 * without a leader.
 */
import type { Clock, Timer } from "../../../env/clock.ts";
import type { InterceptedCall, Interceptor } from "../../../grpc/interceptors.ts";
import { ETCD_ERRORS } from "../../errors.ts";
import { grpcErrorOf } from "../backend-interfaces.ts";

/** Number of consecutive checks without a leader after which streams are ended, as in etcd. */
const LEADERLESS_CHECKS_MAX = 3;

export interface RequireLeaderOptions {
  readonly clock: Clock;
  /** Interval between leader checks. */
  readonly electionMs: number;
  readonly hasLeader: () => boolean;
}

/** Refuses calls that require a leader while there is none, and ends such streams when it is lost. */
export function requireLeader(options: RequireLeaderOptions): Interceptor {
  const streams = new LeaderStreams(options);
  return ({ requestStream, responseStream }) => {
    const isStream = requestStream || responseStream;
    return {
      admit(call) {
        if (!requiresLeader(call)) return null;
        if (!options.hasLeader()) return grpcErrorOf(ETCD_ERRORS.noLeader);
        if (isStream) streams.add(call);
        return null;
      },
      ...(isStream && { ended: (call) => streams.delete(call) }),
    };
  };
}

/** Whether the call has the metadata `hasleader: true`. If the key is repeated, the first value applies. */
function requiresLeader({ metadata }: InterceptedCall): boolean {
  const value = metadata.get("hasleader");
  return value !== undefined && /^true(?:,|$)/.test(value);
}

/** The open streams that require a leader. Runs a timer only while there are any. */
class LeaderStreams {
  readonly #options: RequireLeaderOptions;
  readonly #streams = new Set<InterceptedCall>();
  #timer: Timer | null = null;

  constructor(options: RequireLeaderOptions) {
    this.#options = options;
  }

  add(stream: InterceptedCall): void {
    if (this.#streams.size === 0) this.#scheduleCheck(0);
    this.#streams.add(stream);
  }

  delete(stream: InterceptedCall): void {
    if (this.#streams.delete(stream) && this.#streams.size === 0) this.#timer?.cancel();
  }

  #scheduleCheck(leaderlessChecks: number): void {
    const { clock, electionMs, hasLeader } = this.#options;
    this.#timer = clock.after(electionMs, () => {
      const leaderless = hasLeader() ? 0 : leaderlessChecks + 1;
      if (leaderless < LEADERLESS_CHECKS_MAX) this.#scheduleCheck(leaderless);
      else for (const stream of this.#streams) stream.abort(grpcErrorOf(ETCD_ERRORS.noLeader));
    });
  }
}
