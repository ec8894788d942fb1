/** The histories on which checking in epochs is compared with checking whole. */
import { Prng } from "../../../../src/base/prng.ts";
import type { Margins } from "../../../../src/harness/checks/epochs/window.ts";
import { readTables } from "../../../../src/harness/run/evaluate/read-tables.ts";
import { historyOf, readEvents } from "../../../../src/harness/stored/run-files.ts";
import { FAMILIES, type Family } from "../proof/cases.ts";
import { recordsOf } from "../proof/compare.ts";
import { mutateField } from "../proof/corrupt.ts";
import { generate } from "../proof/generate.ts";
import type { SmallHistory } from "../proof/records.ts";
import { simulate } from "../simulated.ts";
import { allRecords, type Case, historyOfRecords } from "./equivalence.ts";

/** Generated requests take at most 4 ms. A write of unknown outcome goes to the archive at once. */
export const TINY_MARGINS: Margins = { lateNs: 0, inFlightNs: 5e6, recentNs: 0, recentMax: 50_000 };

export const GENERATED: Readonly<Record<string, (seed: number) => Case>> = {
  histories: (seed) => smallCase("histories", seed),
  mutations: (seed) => smallCase("mutations", seed),
  sessions: (seed) => smallCase("sessions", seed),
  calls: callsCase,
  watched: (seed) => simulatedCase(seed, 3),
  unwatched: (seed) => simulatedCase(seed, 0),
};

/** A few requests of every kind, with an epoch for almost each. */
function smallCase(family: Family, seed: number): Case {
  return { history: recordsOf(FAMILIES[family](seed).history), epochs: 12, margins: TINY_MARGINS };
}

/** Enough transactions and leases to archive some. With an odd seed, one field of one response is changed. */
function callsCase(seed: number): Case {
  const prng = new Prng(seed);
  const right = generate(prng, 50);
  const changed = seed % 2 === 1 ? mutateField(prng, right)?.history : undefined;
  return { history: recordsOf(changed ?? right), epochs: 10, margins: TINY_MARGINS, options: { steps: 20_000 } };
}

/** Enough operations and compactions to raise the floor. With an odd seed, one field of one response is changed. */
function simulatedCase(seed: number, watchers: number): Case {
  const prng = new Prng(seed);
  const right = simulate(prng, {
    operations: 150,
    keys: 2 + prng.below(4),
    clients: 3,
    members: 1 + prng.below(3),
    watchers,
    unknown: prng.pick([0, 5, 15]),
    serializable: prng.pick([0, 40]),
    writes: prng.pick([30, 60]),
    conditional: prng.pick([0, 50]),
    lists: 40,
    tickNs: prng.pick([1, 1e6]),
    others: prng.below(6) === 0,
    anew: prng.pick([0, 0, 30]),
  });
  const records = allRecords({ ...right, leases: [] }) as SmallHistory;
  const changed = seed % 2 === 1 ? mutateField(prng, records)?.history : undefined;
  // A simulated watch omits a prev_kv now and then.
  const options = { hasUnrecordedCompactions: watchers > 0 };
  return {
    history: historyOfRecords(right, changed ?? records),
    epochs: prng.pick([5, 20]),
    margins: TINY_MARGINS,
    options,
  };
}

/** The history of a run's folder. */
export async function storedCase(folder: string, epochs: number): Promise<Case> {
  const history = await readTables(historyOf(folder), readEvents(folder));
  return { history, epochs, margins: { ...TINY_MARGINS, inFlightNs: 500e6 } };
}
