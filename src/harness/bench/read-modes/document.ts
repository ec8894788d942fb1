/** The result of the read-modes benchmark, as a document. */
import { relative } from "node:path";
import { formatDuration } from "../../model/format.ts";
import { headlineOf } from "../../model/outcome.ts";
import type { Block, Fact, ResultDocument } from "../../report/document/result.ts";
import { saveResult } from "../../run/series/save-result.ts";
import { chartOf } from "./chart.ts";
import { conclusionsOf } from "./conclusions.ts";
import type { ReadModesResult } from "./series.ts";
import { tableOf } from "./table.ts";

const MODES =
  "A serializable read is served by the member that receives it. A linearizable read first waits for a quorum to confirm the leader.";
const LEGEND = "Each pair is serializable / linearizable. ≥: limited by the load generator.";
const METHOD = [
  ["max reads/s", "with 60 concurrent readers, in alternating slices"],
  ["latency", "from a read's scheduled start, at 450 reads of each mode and 100 puts per second"],
  ["CPU", "summed over all members"],
  ["staleness", "how long a newer revision had been acknowledged when the read started"],
] as const;

/** Writes read-modes.json and read-modes.html into `folder`, which holds the runs' folders. */
export function saveReadModes(result: ReadModesResult, command: string, folder: string): Promise<ResultDocument> {
  const document = readModesDocument(result, command, folder);
  return saveResult(document, {
    folder: () => folder,
    page: "read-modes.html",
    json: ["read-modes.json", document.json],
  });
}

export function readModesDocument(result: ReadModesResult, command: string, folder: string): ResultDocument {
  const { outcome, figures, runs, machine, indicativeOnly } = result;
  const parts = tableOf(figures);
  const runTable: Block = {
    columns: [{ title: "target", kind: "name" }, "members", { title: "verdict", kind: "text" }],
    rows: runs.map(({ target, members, said, report }) => [
      target,
      String(members),
      report === null ? said : { text: said, link: relative(folder, report) },
    ]),
  };
  const host =
    machine &&
    `${machine.cpu}, ${machine.cores} cores, ${machine.filesystem}, fsync p99 ${formatDuration(machine.fsyncP99Ns)}, Node ${machine.node}, faultline ${machine.faultlineVersion}`;
  // Not the document's `command`, because the evidence of each run is repeated by that run's own command.
  const repeat: Fact = ["repeat", { text: command, style: "code" }];
  const doubt =
    indicativeOnly === null ? null : ({ text: `Indicative only: ${indicativeOnly}.`, style: "warning" } as const);
  return {
    name: "bench read-modes",
    outcome,
    headline: headlineOf(outcome, `All ${runs.length} runs passed`),
    json: { command, ...result },
    terminal: { footer: [repeat] },
    page: { title: "Serializable versus linearizable reads" },
    sections: [
      { blocks: [...conclusionsOf(figures), doubt] },
      { only: ["page"], blocks: [{ text: MODES, style: "soft" }] },
      ...parts.map(({ title, ...table }) => ({ title, blocks: [table, { text: LEGEND, style: "soft" } as const] })),
      { title: "Chart", blocks: [figures.length === 0 ? null : chartOf(figures)] },
      { title: "Runs", only: ["page"], blocks: [runTable] },
      {
        title: "Method",
        only: ["page"],
        blocks: [{ facts: [...METHOD, ...(host === null ? [] : [["host", host] as const]), repeat] }],
      },
    ],
  };
}
