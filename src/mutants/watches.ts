/** Mutations that send watchers wrong events or cancellations. */
import type { Revision } from "../base/ids.ts";
import { isEtcdError } from "../etcd/errors.ts";
import type { Member } from "../etcd/member/member.ts";
import { CORRECT_MEMBER } from "../etcd/member/mutation-points.ts";
import type { MemberOptions } from "../etcd/member/options.ts";
import type { PreviousVersion, StoredKeyValue, StoreEvent } from "../etcd/model.ts";
import type { ClientRequests } from "../etcd/service/mutation-hooks.ts";

type WatchStream = ReturnType<Member["watches"]["openStream"]>;
type EventMutation = (changes: readonly StoreEvent[]) => readonly StoreEvent[];

/** One revision in this many is affected, so that watches look healthy at first. */
const EVERY = 40;

/** Returns `options` for a member that passes each revision's events through `mutate` before publishing them. */
export function withEventMutation(options: MemberOptions, mutate: EventMutation): MemberOptions {
  return { ...options, memberMutationPoints: { ...CORRECT_MEMBER, toPublish: mutate } };
}

function isSelected(changes: readonly StoreEvent[]): boolean {
  return (changes[0]?.kv.modRevision ?? 1) % EVERY === 0;
}

export function asPrevious(kv: StoredKeyValue): PreviousVersion {
  return { bytes: kv.key.length + kv.value.length, read: () => kv };
}

export const dropSome: EventMutation = (changes) => (isSelected(changes) ? [] : changes);

export const duplicateSome: EventMutation = (changes) => (isSelected(changes) ? [...changes, ...changes] : changes);

export const dropDeletes: EventMutation = (changes) => changes.filter(({ kind }) => kind === "put");

/** Reports the new key-value pair as the previous one. */
export const mixUpPrevious: EventMutation = (changes) =>
  isSelected(changes)
    ? changes.map((change) => ({ ...change, previous: change.previous === null ? null : asPrevious(change.kv) }))
    : changes;

export const sendOldValues: EventMutation = (changes) => {
  if (!isSelected(changes)) return changes;
  return changes.map((change) => ({
    kind: change.kind,
    previous: change.previous,
    kv: { ...change.kv, value: change.previous?.read().value ?? change.kv.value },
  }));
};

/** Holds a revision's events back and delivers them after those of the next revision. */
export function outOfOrder(): EventMutation {
  let held: readonly StoreEvent[] = [];
  return (changes) => {
    if (changes.length === 0) return changes;
    const late = held;
    // A compaction may remove the previous versions while the events are held back.
    held = (late.length === 0 && isSelected(changes) ? changes : []).map((change) => ({
      ...change,
      previous: change.previous === null ? null : asPrevious(change.previous.read()),
    }));
    return held.length > 0 ? [] : [...changes, ...late];
  };
}

/** After a Compact request, cancels each watcher of the member that started below it, even one that is up to date. */
export function cancelsOnCompaction(requests: ClientRequests, { watches }: Member): ClientRequests["compact"] {
  const streams = new Set<WeakRef<WatchStream>>();
  const open = watches.openStream.bind(watches);
  watches.openStream = (sink) => {
    for (const held of streams) if (held.deref() === undefined) streams.delete(held);
    const stream = open(sink);
    streams.add(new WeakRef(stream));
    return stream;
  };
  return async (request) => {
    const result = await requests.compact(request);
    if (isEtcdError(result)) return result;
    watches.flush();
    for (const watcher of [...streams].flatMap((held) => [...(held.deref()?.watchers ?? [])]))
      if (0 < watcher.start && watcher.start < request.revision)
        watcher.stream.cancelCompacted(watcher, request.revision as Revision);
    return result;
  };
}
