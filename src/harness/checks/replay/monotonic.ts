/**
 * The rule of monotonic reads. A member responds from its applied state, so it never serves a serializable read at a
 * lower revision than that of its earlier responses to the same client, even across reconnects and restarts.
 */
import { assert } from "../../../base/assert.ts";
import { declares } from "../../model/store-traits.ts";
import type { IndexedHistory } from "../index/history.ts";
import type { Past } from "../index/past.ts";
import { type Rows, rowsWhere, sortedBy } from "../rows.ts";

/** The lowest revision at which a request may be served. */
export interface LowerBound {
  readonly revision: number;
  /** The response that showed it, or -1 if that has been released. Absent if the store started there. */
  readonly against?: number;
}

/** The bound of a client that has seen nothing. In a shared store, a member may lag behind writes before the run. */
export function initialBound({ isExclusive, recorded }: IndexedHistory): LowerBound {
  return { revision: isExclusive ? recorded.header.initialRevision : 0 };
}

/** What each client has seen from each member. */
export class ClientSessions {
  /** The successful requests that have a client. */
  readonly responses: Rows;
  /** Each session's highest response in earlier epochs. */
  readonly released: ReadonlyMap<number, Past["clients"][number]>;
  readonly #history: IndexedHistory;
  readonly #initial: LowerBound;
  readonly #mayBeCached: boolean;
  /** Each session's highest response before `#nowNs`. */
  readonly #newest = new Map<number, number>();
  /** Made on first use. */
  #byEnd: Rows | null = null;
  #next = 0;
  #nowNs = Number.NEGATIVE_INFINITY;

  constructor(history: IndexedHistory) {
    const { operations, recorded, past } = history;
    this.#history = history;
    this.responses = rowsWhere(history.length, (i) =>
      i < operations.length
        ? operations.isOk(i)
        : history.entry(i)?.record.type === "call" && history.outcome(i) === "ok",
    );
    this.released = new Map(past?.clients.map((response) => [this.#sessionAt(response), response]));
    this.#initial = initialBound(history);
    this.#mayBeCached = declares(recorded.header, "cached-serializable-reads");
  }

  sessionOf(i: number): number {
    const { operations } = this.#history;
    const record = this.#history.entry(i)?.record;
    if (record?.type === "call") return this.#sessionAt(record);
    return operations.client.get(i) * 0x10000 + operations.member.get(i);
  }

  /** The bound of a serializable read. Reads must be passed in the order of their starts. */
  boundOf(read: number): LowerBound {
    if (this.#mayBeCached) return this.#initial;
    const startNs = this.#history.startNs(read);
    this.#advanceTo(startNs);
    const session = this.sessionOf(read);
    const against = this.#newest.get(session);
    const bound = against === undefined ? this.#initial : { revision: this.#history.revision(against), against };
    const earlier = this.released.get(session);
    const isHigher = earlier !== undefined && earlier.endNs < startNs && earlier.revision > bound.revision;
    return isHigher ? { revision: earlier.revision, against: -1 } : bound;
  }

  #advanceTo(ns: number): void {
    assert(ns >= this.#nowNs, "reads are bounded in the order of their starts");
    this.#nowNs = ns;
    const history = this.#history;
    this.#byEnd ??= sortedBy(this.responses, (i) => history.endNs(i));
    for (; this.#next < this.#byEnd.length; this.#next++) {
      const response = this.#byEnd[this.#next] as number;
      if (history.endNs(response) >= ns) return;
      const session = this.sessionOf(response);
      const known = this.#newest.get(session);
      if (known === undefined || history.revision(response) > history.revision(known))
        this.#newest.set(session, response);
    }
  }

  #sessionAt({ client, member }: { readonly client: number; readonly member: string }): number {
    return client * 0x10000 + this.#history.operations.texts.members.code(member);
  }
}
