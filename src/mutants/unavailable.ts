/** Servers that are safe but unavailable: the liveness check, or a comparison with a healthy build, must fail them. */

import { NO_MEMBER } from "../base/ids.ts";
import { withMethods } from "../base/with-methods.ts";
import type { Clock } from "../env/clock.ts";
import { ETCD_ERRORS, type EtcdError } from "../etcd/errors.ts";
import { SERVER_CALLER } from "../etcd/model.ts";
import { CORRECT_RAFT, type RaftMutationPoints } from "../etcd/raft/mutation-points.ts";
import { isMajority, majority } from "../etcd/raft/quorum.ts";
import type { ClientRequests, MutationHooks } from "../etcd/service/mutation-hooks.ts";
import type { MutantName } from "./names.ts";

/** Only one put in this many is served. */
const SERVED_ONE_IN = 20;
/**
 * Time until the `hang` mutant stops responding. Counted from a member's first put, so that a slow launch does not run
 * into the hang.
 */
const HANG_AFTER_MS = 2000;
/** How much longer a follower of `slow-failover` waits for its leader: 5.5 s with the default heartbeat interval. */
const PATIENCE_TICKS = 55;
const INTERNAL: EtcdError = { code: 13, message: "etcdserver: internal error" };

/**
 * The mutants that violate only liveness. They are not in catalogue.ts, because the simulator looks for safety
 * violations.
 */
export const UNAVAILABLE: Readonly<Partial<Record<MutantName, (clock: Clock) => MutationHooks>>> = {
  "failing-puts": () => rarePuts(() => INTERNAL),
  "hanging-puts": () => rarePuts(never),
  hang: (clock) => ({ requests: (requests) => hanging(requests, clock) }),
  "slow-failover": () =>
    withRaft({
      hasTimedOut: (elapsed, timeout, leader) => elapsed >= timeout + (leader === NO_MEMBER ? 0 : PATIENCE_TICKS),
    }),
  "large-quorum": () =>
    withRaft({ quorumOf: allButOne, readConfirmed: (voters, answered) => isMajority(voters, answered, allButOne) }),
  "reads-need-leader": readsNeedLeader,
  "false-unhealthy": falseUnhealthy,
};

export function unavailableOf(name: string, clock: Clock): MutationHooks | null {
  return Object.entries(UNAVAILABLE).find(([own]) => own === name)?.[1](clock) ?? null;
}

function withRaft(points: Partial<RaftMutationPoints>): MutationHooks {
  return { member: (options) => ({ ...options, raftMutationPoints: { ...CORRECT_RAFT, ...points } }) };
}

/** The same as a majority for up to four voters. */
function allButOne(count: number): number {
  return Math.max(majority(count), count - 1);
}

/** Refuses serializable reads while the member knows no leader, although they need none. */
function readsNeedLeader(): MutationHooks {
  return {
    requests: (requests, member) =>
      withMethods(requests, {
        range: (request, ...rest) =>
          request.serializable && member.leader === NO_MEMBER ? ETCD_ERRORS.noLeader : requests.range(request, ...rest),
      }),
  };
}

/** Fails the read with which the server checks its own health, and serves those of its clients. */
function falseUnhealthy(): MutationHooks {
  return {
    requests: (requests) =>
      withMethods(requests, {
        range: (request, caller, ...rest) =>
          caller === SERVER_CALLER ? INTERNAL : requests.range(request, caller, ...rest),
      }),
  };
}

/** Responds to 95 % of puts with `instead`. */
function rarePuts(instead: () => ReturnType<ClientRequests["put"]>): MutationHooks {
  let puts = 0;
  return {
    requests: (requests) =>
      withMethods(requests, {
        put: (...args) => (puts++ % SERVED_ONE_IN === 0 ? requests.put(...args) : instead()),
      }),
  };
}

/** Stops responding to KV requests permanently. Raft and Status keep working, so the member looks healthy. */
function hanging(requests: ClientRequests, clock: Clock): ClientRequests {
  let hangsAtMs = Number.POSITIVE_INFINITY;
  const hangs = (): boolean => clock.monotonicMs() >= hangsAtMs;
  return {
    range: (...args) => (hangs() ? never() : requests.range(...args)),
    put: (...args) => {
      hangsAtMs = Math.min(hangsAtMs, clock.monotonicMs() + HANG_AFTER_MS);
      return hangs() ? never() : requests.put(...args);
    },
    deleteRange: (...args) => (hangs() ? never() : requests.deleteRange(...args)),
    txn: (...args) => (hangs() ? never() : requests.txn(...args)),
    compact: (...args) => (hangs() ? never() : requests.compact(...args)),
  };
}

function never(): Promise<never> {
  return new Promise(() => {});
}
