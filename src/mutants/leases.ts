/**
 * Mutations of lease handling. `skipsLeaderCheck` and `forwardsExpiry` skip the leadership check, as etcd did in its
 * issue 15247.
 */
import { withMethods } from "../base/with-methods.ts";
import type { Member } from "../etcd/member/member.ts";

/** A member that believes it is the leader acts as one, without confirmation from a quorum. */
export function skipsLeaderCheck(member: Member): Member {
  return withMethods(member, {
    confirmLeadership: async () => (member.status.role === "leader" ? member.status.term : null),
  });
}

/**
 * Like `skipsLeaderCheck`, and also proposes lease expirations as ordinary writes, which are forwarded to the new
 * leader.
 */
export function forwardsExpiry(member: Member): Member {
  return withMethods(skipsLeaderCheck(member), {
    proposeAsLeader: async (command) => {
      await member.confirmLeadership();
      return member.write(command);
    },
  });
}

/** Drops the checkpoint reset that a renewal proposes, so the next leader uses the outdated checkpoint. */
export function keepsCheckpoints(member: Member): Member {
  return withMethods(member, {
    proposeAsLeader: async (command, term) => {
      const checkpoints = command.leaseCheckpoint?.checkpoints ?? [];
      const isReset = checkpoints.length > 0 && checkpoints.every(({ remainingTtl }) => remainingTtl === 0);
      return isReset ? { kind: "none" } : member.proposeAsLeader(command, term);
    },
  });
}

/** Until its first renewal, a lease expires after a third of the granted TTL. */
export function expiresEarly(member: Member): Member {
  const { leases } = member;
  const hurried = withMethods(leases, {
    watch: (watcher) =>
      leases.watch({
        ...watcher,
        granted: (lease) => watcher.granted({ ...lease, ttlSeconds: Math.ceil(lease.ttlSeconds / 3) }),
      }),
  });
  return withMethods(member, { leases: hurried });
}
