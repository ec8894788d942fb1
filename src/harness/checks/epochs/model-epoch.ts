/** The reference model's part of an epoch. It makes no cut: it carries every record, and checks them in the last. */
import { Operations } from "../../history/operations.ts";
import { type ObjectRecord, recordLists } from "../../history/record-lists.ts";
import type { RunHistory } from "../../history/run-history.ts";
import { WatchEvents } from "../../history/watch-events.ts";
import type { HistoryRecord } from "../../model/history.ts";
import { Analysis, type AnalysisOptions } from "../analysis.ts";
import { withinTraits } from "../deviations.ts";
import type { Archive, ArchivedWrite } from "./archive.ts";

/** The writes that started before `untilNs`, and the other records that had ended by about then. */
export interface Segment extends RunHistory {
  readonly untilNs: number;
  readonly isLast: boolean;
}

export interface ModelCarry {
  readonly records: readonly HistoryRecord[];
}

export class ModelEpoch {
  readonly analysis: Analysis;
  readonly #records: readonly HistoryRecord[];

  constructor(
    carry: ModelCarry | null,
    segment: Segment,
    options: AnalysisOptions & { archive?: Archive | undefined },
  ) {
    const { watchers, leases, calls = [], lists = [], compactions = [], identities = [], custom = [] } = segment;
    const rows = [segment.operations, segment.watchEvents].flatMap((table) =>
      Array.from({ length: table.length }, (_, row) => table.record(row)),
    );
    this.#records = [
      carry?.records ?? [],
      rows,
      watchers,
      leases,
      calls,
      lists,
      compactions,
      identities,
      custom,
    ].flat();
    const operations = new Operations();
    const watchEvents = new WatchEvents(operations.texts);
    const others: ObjectRecord[] = [];
    for (const record of segment.isLast ? this.#records : [])
      if (record.type === "operation") operations.add(record);
      else if (record.type === "event") watchEvents.add(record);
      else others.push(record);
    this.analysis = new Analysis(
      withinTraits({ ...segment, ...recordLists(others), operations, watchEvents }),
      options,
    );
  }

  /** Call it after the checks have taken their results from `analysis`. */
  finish(): { carry: ModelCarry; hasNewViolation: boolean; archived: readonly ArchivedWrite[] } {
    const verdict = this.analysis.verdictOn(["linearizable", "serializable", "lists", "watch", "converged"]);
    return { carry: { records: this.#records }, hasNewViolation: verdict === "invalid", archived: [] };
  }
}
