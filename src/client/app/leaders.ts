/** `etcd.observe`: the leaders of an election as an async iterator. */
import type { KeyValue } from "../../proto/gen/mvccpb.ts";
import type { RequestOptions } from "./entries.ts";
import { Feed } from "./feed.ts";
import { Replica } from "./replica.ts";
import { asText, idOf, type KeyRange, type Scope } from "./scope.ts";

/** The leader of an election, as an observer sees it. */
export interface Leader<Value = string> {
  readonly key: string;
  /** The value that the leader campaigned with, or has last proclaimed. */
  readonly value: Value;
  /** The leader's fencing token. */
  readonly fence: number;
}

/** @internal */
export function leaderOf<Value>(scope: Scope<Value>, { key, value, createRevision }: KeyValue): Leader<Value> {
  return { key: asText(scope.local(key)), value: scope.decode(value), fence: createRevision };
}

interface Candidate<Value> {
  readonly leader: Leader<Value>;
  readonly modRevision: number;
}

/**
 * Yields the current leader, or null while there is none, and then each change of the leader or its value. A slow loop
 * skips to the latest state. The loop throws if the first read fails, or the server refuses the watch.
 */
export class LeaderObserver<Value = string> extends Feed<Leader<Value> | null> {
  readonly #scope: Scope<Value>;
  readonly #replica: Replica;
  readonly #candidates = new Map<string, Candidate<Value>>();
  /** The modRevision of the last leader reported: 0 for none, and null if the next one must be reported. */
  #reported: number | null = null;

  /** @internal */
  constructor(scope: Scope<Value>, range: KeyRange, { signal, timeoutMs }: RequestOptions) {
    super(scope.root);
    this.#scope = scope;
    this.#replica = new Replica(scope.root, range, {
      reset: (kvs, _, isRestored) => {
        if (isRestored && this.#reported !== 0) this.#reported = null;
        this.#candidates.clear();
        for (const kv of kvs) this.#set(kv);
        this.#report();
      },
      apply: (changes) => {
        for (const { kv, isDeleted } of changes) {
          if (isDeleted) this.#candidates.delete(idOf(kv.key));
          else this.#set(kv);
        }
        this.#report();
      },
      ended: (error) => this.fail(error),
    });
    scope.own(this);
    // `ended` reports the error.
    if (this.closeOn(signal)) this.#replica.start({ timeoutMs }).catch(() => {});
  }

  /** @internal */
  protected override stop(): void {
    this.#replica.close();
  }

  #set(kv: KeyValue): void {
    this.#candidates.set(idOf(kv.key), { leader: leaderOf(this.#scope, kv), modRevision: kv.modRevision });
  }

  #report(): void {
    let first: Candidate<Value> | null = null;
    for (const each of this.#candidates.values())
      if (first === null || each.leader.fence < first.leader.fence) first = each;
    const modRevision = first?.modRevision ?? 0;
    if (modRevision === this.#reported) return;
    this.#reported = modRevision;
    this.dropUnread();
    this.push(first?.leader ?? null);
  }
}
