/** The families of seeded cases on which the checks are compared with brute force. */
import { Prng } from "../../../../src/base/prng.ts";
import { type Corrupted, corrupt, corruptSession, mutateField } from "./corrupt.ts";
import { generate, generateSessions } from "./generate.ts";
import { isRequest } from "./records.ts";

export const FAMILIES = { histories: randomHistory, mutations: randomMutation, sessions: randomSessions } as const;
export type Family = keyof typeof FAMILIES;

/** The `change` of a history as it was generated, which is legal. */
export const UNCHANGED = "none";

/** A generated history with up to three corruptions. */
function randomHistory(seed: number): Corrupted {
  const prng = new Prng(seed);
  let history = generate(prng);
  const changes: string[] = [];
  for (let left = prng.pick([0, 0, 1, 1, 1, 2, 3]); left > 0; left--) {
    const corrupted = corrupt(prng, history);
    history = corrupted.history;
    changes.push(corrupted.change);
  }
  return { history, change: changes.join(", ") || UNCHANGED };
}

/** A history of `generateSessions` with at most one corruption. */
function randomSessions(seed: number): Corrupted {
  const prng = new Prng(seed);
  const history = generateSessions(prng);
  const change = prng.pick([null, corrupt, corruptSession, corruptSession, corruptSession]);
  return change?.(prng, history) ?? { history, change: UNCHANGED };
}

/** A generated history with at least one timeout, in which one field of one response or event is changed. */
function randomMutation(seed: number): Corrupted {
  const prng = new Prng(-seed);
  for (;;) {
    const history = generate(prng);
    if (!history.some((record) => isRequest(record) && record.outcome.kind === "unknown")) continue;
    const mutated = mutateField(prng, history);
    if (mutated !== null) return mutated;
  }
}
