/**
 * The `unbatched-reads` mutant: a correct server that gives each linearizable range a ReadIndex round of its own.
 * A lone read costs what it always did, so only concurrent reads show the loss.
 */
import { withMethods } from "../base/with-methods.ts";
import { type EtcdError, isEtcdError } from "../etcd/errors.ts";
import type { Member } from "../etcd/member/member.ts";
import type { MutationHooks } from "../etcd/service/mutation-hooks.ts";

export const unbatchedReads: MutationHooks = {
  requests(requests, member) {
    const ownRound = roundsInTurn(member);
    return withMethods(requests, {
      range(request, ...rest) {
        if (request.serializable) return requests.range(request, ...rest);
        return ownRound().then(async (error) => error ?? requests.range({ ...request, serializable: true }, ...rest));
      },
    });
  },
};

/**
 * Returns a function that resolves after a round of the caller's own, or with the error of a round. The rounds take
 * turns, because the member and its leader would merge those that overlap.
 */
function roundsInTurn(member: Member): () => Promise<EtcdError | null> {
  /** The round in flight belongs to the first of these. */
  const waiting: ((error: EtcdError | null) => void)[] = [];
  const serve = async (): Promise<void> => {
    while (waiting.length > 0) {
      const cleared = await member.read(false, () => ({}));
      const error = isEtcdError(cleared) ? cleared : null;
      // An error ends every wait. Without a leader, each read would otherwise wait for the timeouts of all before it.
      for (const resolve of waiting.splice(0, error === null ? 1 : waiting.length)) resolve(error);
    }
  };
  return () =>
    new Promise((resolve) => {
      if (waiting.push(resolve) === 1) void serve();
    });
}
