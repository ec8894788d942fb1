/** Members that count the time of leases on their own clock alone, as etcd does when its leadership check is skipped (issue 15247). */
import { withMethods } from "../base/with-methods.ts";
import type { Member } from "../etcd/member/member.ts";

/** Who takes itself for the leader is: nobody else is asked. */
export function provesNothing(member: Member): Member {
  return withMethods(member, {
    confirmLeadership: async () => (member.status.role === "leader" ? member.status.term : null),
  });
}

/** The same; and what it decides reaches whoever leads by the time a quorum has said, unheeded, who does. */
export function forwardsExpiry(member: Member): Member {
  return withMethods(provesNothing(member), {
    proposeAsLeader: async (command) => {
      await member.confirmLeadership();
      return member.write(command);
    },
  });
}

/** Leases are renewed at once: that the next leader knows of a checkpoint from before is forgotten. */
export function keepsCheckpoints(member: Member): Member {
  return withMethods(member, {
    proposeAsLeader: async (command, term) => {
      const checkpoints = command.leaseCheckpoint?.checkpoints ?? [];
      const isTakenBack = checkpoints.length > 0 && checkpoints.every(({ remainingTtl }) => remainingTtl === 0);
      return isTakenBack ? { kind: "none" } : member.proposeAsLeader(command, term);
    },
  });
}

/** Until it is renewed a lease lives for a third of the time that its holder was told. */
export function hurriesLeases(member: Member): Member {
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
