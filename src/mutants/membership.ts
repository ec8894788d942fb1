/** Servers whose Cluster service is broken in ways that no load notices: only the fault `admin` does. */
import { ETCD_ERRORS, isEtcdError } from "../etcd/errors.ts";
import type { MutationHooks } from "../etcd/service/mutation-hooks.ts";
import type { MutantName } from "./names.ts";

export const MEMBERSHIP_MUTANTS: Readonly<Partial<Record<MutantName, MutationHooks["membership"]>>> = {
  // A follower never forwards MemberPromote, so a client that tries every member succeeds in the end.
  "hanging-promotion": (service, member) => ({
    promote: (id) => (member.status.role === "leader" ? service.promote(id) : new Promise(() => {})),
  }),
  "remove-unknown": (service, member) => ({
    async remove(id) {
      const result = await service.remove(id);
      return result === ETCD_ERRORS.memberNotFound ? member.members.list() : result;
    },
  }),
  "update-promotes": (service) => ({
    async update(id, urls) {
      const result = await service.update(id, urls);
      return isEtcdError(result)
        ? result
        : result.map((each) => (each.id === id ? { ...each, isLearner: false } : each));
    },
  }),
};

export function membershipMutantOf(name: string): MutationHooks | null {
  const membership = Object.entries(MEMBERSHIP_MUTANTS).find(([own]) => own === name)?.[1];
  return membership === undefined ? null : { membership };
}
