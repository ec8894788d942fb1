/** Members that tell their watchers something else than what happened. */
import { CORRECT_MEMBER } from "../etcd/member/mutation-points.ts";
import type { MemberOptions } from "../etcd/member/options.ts";
import type { StoreEvent } from "../etcd/model.ts";

type Told = (changes: readonly StoreEvent[]) => readonly StoreEvent[];

/** So seldom that watchers look well at first. */
const EVERY = 40;

/** `options` of a member that tells its watchers what `told` makes of a revision's changes; one `told` for each start. */
export function telling(options: MemberOptions, told: Told): MemberOptions {
  return { ...options, memberMutationPoints: { ...CORRECT_MEMBER, toPublish: told } };
}

function now(changes: readonly StoreEvent[]): boolean {
  return (changes[0]?.kv.modRevision ?? 1) % EVERY === 0;
}

export const loseSome: Told = (changes) => (now(changes) ? [] : changes);

export const tellTwice: Told = (changes) => (now(changes) ? [...changes, ...changes] : changes);

export const loseDeletes: Told = (changes) => changes.filter(({ kind }) => kind === "put");

/** What the key held before is said to be what it holds now. */
export const mixUpPrevious: Told = (changes) =>
  now(changes)
    ? changes.map((change) => ({ ...change, previous: change.previous === null ? null : change.kv }))
    : changes;

export const tellOldValues: Told = (changes) => {
  if (!now(changes)) return changes;
  return changes.map((change) => ({
    kind: change.kind,
    previous: change.previous,
    kv: { ...change.kv, value: change.previous?.value ?? change.kv.value },
  }));
};

/** Holds a change back until the next revision, and tells it behind that. */
export function outOfOrder(): Told {
  let held: readonly StoreEvent[] = [];
  return (changes) => {
    if (changes.length === 0) return changes;
    const late = held;
    held = late.length === 0 && now(changes) ? changes : [];
    return held.length > 0 ? [] : [...changes, ...late];
  };
}
