/** Collects the account of a run's requests. Equal outcomes are counted together, so that it stays small. */
import { ACCOUNT_OUTCOMES, type AccountEntry, type AccountOutcome, type ShapeTotal } from "../model/account.ts";

/** Requests share an entry only if they started in the same slot of this length. */
const SLOT_NS = 100e6;
/** The slots double in length after each this many entries, so the account grows with the logarithm of a long run. */
const ENTRIES_PER_SLOT_LENGTH = 100_000;
/** Limits on the texts that a store supplies. */
const REASONS_MAX = 1000;
const REASON_MAX_CHARACTERS = 300;
const OTHER_REASONS = "other errors";

type Counted = { -readonly [Field in keyof AccountEntry]: AccountEntry[Field] };

export class Account {
  readonly #entries = new Map<string, Counted>();
  /** What `take` has removed, in one entry for each workload, shape and outcome. */
  readonly #taken = new Map<string, AccountEntry>();
  readonly #reasons = new Set<string>();
  readonly #entriesPerSlotLength: number;

  constructor(entriesPerSlotLength: number = ENTRIES_PER_SLOT_LENGTH) {
    this.#entriesPerSlotLength = entriesPerSlotLength;
  }

  /** The entries so far, in order of start time. */
  get entries(): readonly AccountEntry[] {
    return [...this.#entries.values()].sort((a, b) => a.startNs - b.startNs);
  }

  add(entry: AccountEntry): void {
    const { workload, shape, member, outcome, heldUpBy = "", hasNoPut = "", startNs, endNs } = entry;
    const reason = entry.reason === undefined ? "" : this.#admit(entry.reason);
    const slotNs = SLOT_NS * 2 ** Math.floor(this.#entries.size / this.#entriesPerSlotLength);
    const key = `${slotNs} ${Math.floor(startNs / slotNs)} ${workload} ${shape} ${member} ${outcome} ${heldUpBy} ${hasNoPut} ${reason}`;
    const same = this.#entries.get(key);
    if (same === undefined) this.#entries.set(key, reason === "" ? { ...entry } : { ...entry, reason });
    else {
      same.count += entry.count;
      same.startNs = Math.min(same.startNs, startNs);
      same.endNs = Math.max(same.endNs, endNs);
    }
  }

  /** Removes and returns the entries, at the end of an epoch or to hand them to another thread. */
  take(): readonly AccountEntry[] {
    const { entries } = this;
    this.#entries.clear();
    for (const entry of entries) {
      const key = `${entry.workload} ${entry.shape} ${entry.outcome}`;
      const earlier = this.#taken.get(key);
      this.#taken.set(key, earlier === undefined ? entry : { ...earlier, count: earlier.count + entry.count });
    }
    return entries;
  }

  /** The totals of the requests that started before `ns`, including those whose entries were taken. */
  totalsBefore(ns: number): readonly ShapeTotal[] {
    return shapeTotals([...this.#taken.values(), ...this.#entries.values()].filter(({ startNs }) => startNs < ns));
  }

  #admit(whole: string): string {
    const reason = whole.slice(0, REASON_MAX_CHARACTERS);
    if (this.#reasons.size < REASONS_MAX) this.#reasons.add(reason);
    return this.#reasons.has(reason) ? reason : OTHER_REASONS;
  }
}

/** Sums the entries by workload and shape, on top of any `earlier` totals, in alphabetical order. */
export function shapeTotals(
  entries: readonly AccountEntry[],
  earlier: readonly ShapeTotal[] = [],
): readonly ShapeTotal[] {
  const totals = new Map<string, ShapeTotal & { readonly outcomes: Record<AccountOutcome, number> }>();
  for (const total of earlier)
    totals.set(`${total.workload} ${total.shape}`, { ...total, outcomes: { ...total.outcomes } });
  for (const { workload, shape, outcome, count } of entries) {
    const key = `${workload} ${shape}`;
    const none = (): Record<AccountOutcome, number> =>
      Object.fromEntries(ACCOUNT_OUTCOMES.map((name) => [name, 0])) as Record<AccountOutcome, number>;
    const total = totals.get(key) ?? { workload, shape, outcomes: none() };
    totals.set(key, total);
    total.outcomes[outcome] += count;
  }
  return [...totals].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, total]) => total);
}
