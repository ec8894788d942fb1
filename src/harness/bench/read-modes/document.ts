/** The result of the read-modes benchmark, as a document. */

import { relative } from "node:path";
import { MEASURES } from "../../metrics/measures.ts";
import { type Caveat, caveatOf } from "../../model/caveats.ts";
import { formatCount, formatDuration, plural } from "../../model/format.ts";
import { headlineOf } from "../../model/outcome.ts";
import { asShown } from "../../model/wording.ts";
import type { Chart } from "../../report/document/chart.ts";
import type { Block, Fact, ResultDocument, ResultSection, Text } from "../../report/document/result.ts";
import { MARK_LEGEND } from "../../report/text/indicative.ts";
import { type Limit, limitCaveats, limitText } from "../../report/text/limit.ts";
import { PATH_TEXTS } from "../../report/text/method.ts";
import { TargetNames } from "../../report/text/target-names.ts";
import { saveResult } from "../../run/series/save-result.ts";
import { ANSWER_STYLE, answerHtml, answerTables } from "./answer.ts";
import { ageChart, CHART_STYLE, rateChart, roundTripChart } from "./chart.ts";
import { conclude, conclusionsOf } from "./conclusions.ts";
import { clusterText } from "./options.ts";
import type { ClusterResult, ReadModesResult } from "./series.ts";
import { THROUGHPUT_LEGEND, throughputTable } from "./table.ts";

const ANSWER_LEGEND = `Bold figures are median latencies; a watch's runs from the start of a put to its event. Staleness (the time behind) is how long a newer revision had been acknowledged: the worst that was seen, not a guarantee. ${MARK_LEGEND}.`;
const METHOD: readonly Fact[] = [
  [
    "read modes",
    "A serializable read is served by the member that receives it. A linearizable read first waits for a quorum to confirm the leader.",
  ],
  ["clients", "Each stays with one member, which it still reaches during a partition. Puts go through all members."],
  [
    "watches",
    "Each member has one watch of all keys. It does not set require-leader, with which a member that has lost its leader would cancel it.",
  ],
  [
    "latency",
    "Of successful requests. A p99 needs 1,000 of them. A majority that elects a new leader is measured from then on.",
  ],
  [
    "availability",
    "The share of reads that were served, or of acknowledged puts that were delivered, within the timeout. A pause is the longest wait for any success. It comes from one partition, and election timeouts are random.",
  ],
  ["staleness", MEASURES.staleness.definition],
  ["CPU", "Summed over all members, at the highest throughput."],
];

const UNCONFIRMED: Text = {
  text: "The benchmark did not pass, so draw no conclusion from these measurements.",
  style: "warning",
};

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
  const { outcome } = result;
  const targets = result.clusters.map(({ target }) => target);
  const { figures, clusters, runs, machine } = new TargetNames(targets).shorten(result);
  // A target's last cluster is its largest and most distant one.
  const featured = [...new Map(clusters.map((cluster) => [cluster.target, cluster])).values()];
  const [first, ...others] = featured;
  const isAnswered = outcome.status === "PASS" && first !== undefined;
  const checked = `The consistency checks passed in ${plural(runs.length, "run")}`;
  // The head has the conclusions on the first target.
  const summaryOf = (cluster: ClusterResult): Summary => {
    if (!isAnswered) return [UNCONFIRMED];
    return cluster === first ? [] : [conclusionsOf(cluster).join(" ")];
  };
  const host =
    machine &&
    `${machine.cpu}, ${machine.cores} cores, ${machine.filesystem}, fsync p99 ${formatDuration(machine.fsyncP99Ns)}, Node ${machine.node}, faultline ${machine.faultlineVersion}`;
  // Not the document's `command`, because the evidence of each run is repeated by that run's own command.
  const repeat: Fact = ["repeat", { text: command, style: "code" }];
  return {
    name: "bench read-modes",
    outcome,
    ...(isAnswered
      ? answerHead(first, checked, others.length > 0)
      : { headline: headlineOf(outcome, checked, "shown") }),
    caveats: featured.flatMap(caveatsOf),
    json: { command, ...result },
    targets,
    terminal: { footer: [repeat] },
    page: {
      ...(isAnswered && { title: "Which read mode?" }),
      about: first === undefined ? "" : conditionsText(first, result),
      style: ANSWER_STYLE + CHART_STYLE,
    },
    sections: [
      {
        only: ["page"],
        blocks:
          first === undefined ? [] : [...summaryOf(first), answerHtml(first), { text: ANSWER_LEGEND, style: "soft" }],
      },
      ...featured.flatMap((cluster) => textSections(cluster, result, summaryOf(cluster))),
      chartSection(
        "Latency and load",
        "Each read mode is offered at 10 to 90 % of its highest throughput. A point is missing if it has too few samples, or falls on a timeout.",
        featured.flatMap((cluster) => [rateChart(cluster), warning(limitText(cluster.limits.rates))]),
      ),
      chartSection(
        "Latency and distance",
        "A linearizable read waits for the leader to hear from a quorum, and a watch for the put to be committed. A serializable read waits for no other member.",
        featured.map((cluster) => roundTripChart(cluster, clusters)),
      ),
      chartSection(
        "Staleness in a partition",
        "Staleness grows from the first write that the majority accepts. The height of a peak only reflects when the experiment healed the partition: the store sets no bound. A line has a gap while no read succeeds.",
        featured.map(ageChart),
      ),
      ...others.map(
        (cluster): ResultSection => ({
          title: `On ${cluster.target}`,
          only: ["page"],
          blocks: [
            { text: conditionsText(cluster, result), style: "soft" },
            ...summaryOf(cluster),
            answerHtml(cluster),
          ],
        }),
      ),
      { title: "Throughput", verbose: true, blocks: throughputBlocks({ figures, clusters }) },
      { only: ["terminal", "markdown"], blocks: [result.indicativeOnly] },
      { title: "Runs", only: ["page"], blocks: [runTable(runs, folder)] },
      {
        title: "Method",
        only: ["page"],
        blocks: [
          { facts: [...METHOD, networkFact(clusters), ...(host === null ? [] : [["host", host] as const]), repeat] },
        ],
      },
    ],
  };
}

function runTable(runs: ReadModesResult["runs"], folder: string): Block {
  return {
    columns: [
      { title: "run", kind: "name" },
      { title: "verdict", kind: "text" },
    ],
    rows: runs
      .map(asShown)
      .map(({ subject, said, report }) => [
        subject,
        report === null ? said : { text: said, link: relative(folder, report) },
      ]),
  };
}

/** The sentences above a cluster's tables. */
type Summary = readonly (Text | null)[];

function answerHead(
  cluster: ClusterResult,
  checked: string,
  hasOthers: boolean,
): Pick<ResultDocument, "headline" | "proof" | "next"> {
  const { findings, advice } = conclude(cluster);
  const [answer, ...rest] = [...findings, `${checked}.`];
  return {
    headline: hasOthers ? `${cluster.target}: ${answer}` : answer,
    proof: [rest.join(" ")],
    ...(advice !== undefined && { next: [{ text: advice }] }),
  };
}

/** What limited the rows of the cluster's table. */
function caveatsOf({ target, limits, byRole }: ClusterResult): readonly Caveat[] {
  const wasLate = byRole.some(({ serializable }) => serializable.indicative.includes("p50"));
  const late = `${target}, healthy: requests were sent late, so even the median latencies are too high.`;
  return [
    ...partCaveats(`${target}, healthy`, limits.healthy),
    ...(wasLate ? [caveatOf("generator-late", late)] : []),
    ...partCaveats(`${target}, partitioned`, limits.partitions),
  ];
}

function partCaveats(part: string, limits: readonly Limit[]): readonly Caveat[] {
  return limitCaveats(limits).map((caveat) => ({ ...caveat, detail: `${part}: ${caveat.detail}` }));
}

function warning(text: string | null): Text | null {
  return text === null ? null : { text: `${text}.`, style: "warning" };
}

function throughputBlocks({ figures, clusters }: Pick<ReadModesResult, "figures" | "clusters">): readonly Block[] {
  if (figures.length === 0) return [];
  const table: Block[] = [throughputTable(figures), { text: THROUGHPUT_LEGEND, style: "soft" }];
  const limits = clusters.flatMap((cluster): Fact[] => {
    const text = limitText(cluster.limits.healthy);
    return text === null ? [] : [[clusterText(cluster), text]];
  });
  return limits.length === 0 ? table : [...table, { facts: limits }];
}

function textSections(cluster: ClusterResult, result: ReadModesResult, summary: Summary): readonly ResultSection[] {
  const only = ["terminal", "markdown"] as const;
  const [healthy = null, ...partitioned] = answerTables(cluster);
  return [
    { title: conditionsText(cluster, result), only, blocks: [...summary, healthy] },
    ...partitioned.map((table) => ({ only, blocks: [table] })),
  ];
}

function networkFact(clusters: readonly ClusterResult[]): Fact {
  const paths = clusters.some(({ path }) => path === "direct")
    ? "A healthy cluster without a round trip has no proxies. In all other rows, every link has one."
    : "Every link has a proxy.";
  return ["network", `${paths} Proxies add the round trips, plus up to 2 ms for their timers.`];
}

function conditionsText(cluster: ClusterResult, { load }: ReadModesResult): string {
  const { target, members, delayMs, sites, path, partitions } = cluster;
  const proxies = path === "direct" && partitions.length > 0 ? "proxies only for partitions" : PATH_TEXTS[path];
  const distance = members === 1 ? "" : `, ${2 * delayMs} ms round trip between them`;
  const requests = `${formatCount(load.ratePerSecond)} requests/s, ${load.writePercent} % puts, ${load.deadlineMs / 1000} s timeout`;
  return `${target}, ${plural(members, "member")}${sites === undefined ? distance : ` in ${sites}`}; ${requests}; ${proxies}`;
}

function chartSection(title: string, introduction: string, charts: readonly (Chart | Text | null)[]): ResultSection {
  return { title, only: ["page"], blocks: charts.every((chart) => chart === null) ? [] : [introduction, ...charts] };
}
