/** The result of the read-modes benchmark, as a document. */

import { relative } from "node:path";
import { MEASURES } from "../../metrics/measures.ts";
import { fullBuildText } from "../../model/build.ts";
import type { Caveat } from "../../model/caveats.ts";
import { coresText } from "../../model/cores.ts";
import { roundTripText } from "../../model/delays.ts";
import { formatCount, formatDuration, NO_VALUE, plural } from "../../model/format.ts";
import { headlineOf } from "../../model/outcome.ts";
import { roundTripWarning } from "../../model/round-trip-warning.ts";
import type { Chart } from "../../report/document/chart.ts";
import {
  type Block,
  type Fact,
  type PagedDocument,
  type ResultDocument,
  type ResultSection,
  styled,
  type Text,
  type TextBlock,
} from "../../report/document/result.ts";
import { MARK } from "../../report/text/indicative.ts";
import { limitCaveats, limitText } from "../../report/text/limit.ts";
import { PATH_TEXTS } from "../../report/text/method.ts";
import { TargetNames } from "../../report/text/target-names.ts";
import { saveResult } from "../../run/series/save-result.ts";
import { ANSWER_STYLE, answerHtml, answerTables, hasLists, hasMajorityRow, lacksPercentile } from "./answer.ts";
import { ageChart, CHART_STYLE, rateChart, roundTripChart } from "./chart.ts";
import { conclude, isDisturbed } from "./conclusions.ts";
import { type Featured, fallbackText, featuredOf } from "./featured.ts";
import { clusterText } from "./options.ts";
import { differenceTexts, mixText, planLoadText } from "./plan-use.ts";
import type { ClusterResult, ReadModesResult } from "./series.ts";
import { THROUGHPUT_LEGEND, throughputTable } from "./table.ts";

const ANSWER_LEGEND =
  "Each cell begins with the median latency; for a watch, that is the time from the start of a write, through any member, to its event. The time behind is the longest lag seen on any key, not a guarantee.";
const OLD_VALUES_LEGEND =
  "A read returns an old value only if one of its own keys was written within the lag. A low count therefore shows how rarely this load hit such a key, and not that the read is safe.";
const STATE_LEGEND =
  "A cell is red if nothing was served or delivered. It is yellow if the service paused, if less than 99 % succeeded, or if the data kept ageing. “Current” and “no lag seen” mean that the clients were never behind an acknowledged write.";
const MAJORITY_LEGEND =
  "The majority's row pools the clients of its leader with those of its followers. If its latency is below that of a healthy follower, that does not show that the partition made reads faster.";
const TAIL_LEGEND = `A p99 is shown as ${NO_VALUE} if its row has fewer than 1,000 successes.`;
const MEDIAN_LEGEND = `A median is shown as ${NO_VALUE} if it has fewer than 10 successes.`;
const GETS_LEGEND = "These reads are gets, without lists.";
const RUNS_LEGEND =
  "The checks linearizable, serializable and watch verify the responses of those modes. The check converged verifies that all members reach the same revision without losing an acknowledged write, and the check hashes that they hold the same data. Each link works only if the run's folder is beside this page.";
const SWEEP_LEGEND = "A run with “rising rates” measures the chart under “Latency and load”.";
const MARK_LEGEND = `${MARK} marks a figure that may make the store look worse than it is, because the host stalled or was overloaded, or requests were sent late.`;
const METHOD: readonly Fact[] = [
  [
    "read modes",
    "A serializable read is served by the member that receives it. A linearizable read first waits for a quorum to confirm the leader.",
  ],
  ["clients", "Each stays with one member, which it still reaches during a partition. Writes go through all members."],
  [
    "watches",
    "They are measured on one watch of all keys on each member. It does not set require-leader, with which a member that has lost its leader would cancel it.",
  ],
  [
    "latency",
    "Of successful requests. A p99 needs 1,000 of them. A majority that elects a new leader is measured from then on.",
  ],
  [
    "availability",
    "The share of reads that were served, or of acknowledged writes that were delivered, within the timeout. A pause is the longest wait for any success, or for any event while writes were sent. It comes from one partition, and election timeouts are random. Errors that a partition explains are measured, but do not fail the benchmark.",
  ],
  [
    "partitions",
    "Shares and counts leave out the requests of the last timeout before the heal, which the heal may have served, and on a side without a quorum those of the first second. Of two sites only one is isolated, because isolating the other cuts the same links.",
  ],
  ["staleness", MEASURES.staleness.definition],
  ["old values", MEASURES.outdated.definition],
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

export function readModesDocument(result: ReadModesResult, command: string, folder: string): PagedDocument {
  const { rateNote: _, ...stored } = result;
  const { outcome } = result;
  const targets = result.clusters.map(({ target }) => target);
  const { figures, clusters, runs, machine, rateNote } = new TargetNames(targets).shorten(result);
  const stores = [...Map.groupBy(runs, ({ target }) => target)].map(([role, own]) => ({
    ...(own.find(({ store }) => store !== undefined)?.store ?? { name: role }),
    role,
  }));
  const featured = featuredOf(clusters);
  const answering = featured.map((one) => one.answering);
  const [first, ...others] = answering;
  const fallback = fallbackText(featured);
  const rateText: Text | null = rateNote === undefined ? null : { text: rateNote, style: "soft" };
  const hasPassed = outcome.status === "PASS" && first !== undefined;
  const checked = `The consistency checks passed in ${plural(runs.length, "run")}`;
  // The head has the conclusions on the first target.
  const summaryOf = (cluster: ClusterResult): Summary => {
    if (!hasPassed) return [UNCONFIRMED];
    if (cluster === first) return [];
    const { answer, findings, advice } = conclude(cluster);
    return [[answer, ...findings].join(" "), advice];
  };
  // Not the document's `command`, because the evidence of each run is repeated by that run's own command.
  const repeat: Fact = ["repeat", { text: command, style: "code" }];
  return {
    name: "bench read-modes",
    outcome,
    ...(hasPassed ? answerHead(first, others.length > 0, fallback) : { headline: headlineOf(outcome, checked) }),
    caveats: clusters.flatMap((cluster) => caveatsOf(cluster, answering.includes(cluster) && !isDisturbed(cluster))),
    measured: planSummary(result, first),
    measuresAvailability: true,
    warnings: answering.flatMap(roundTripWarnings),
    json: { command, ...stored },
    targets,
    terminal: { footer: [repeat] },
    page: {
      provenance: { stores, about: `read modes${first === undefined ? "" : ` of ${subjectText(first)}`}` },
      style: ANSWER_STYLE + CHART_STYLE,
    },
    sections: [
      {
        only: ["page"],
        blocks:
          first === undefined
            ? []
            : [...summaryOf(first), answerHtml(first), ...pageLegends(answering), loadLine(first, result), rateText],
      },
      ...answering.flatMap((cluster) => textSections(cluster, result, summaryOf(cluster))),
      {
        only: ["terminal", "markdown"],
        blocks: [...textLegends(answering), rateText, ...releaseTexts(answering)],
      },
      planSection(result),
      ...chartSections(featured, clusters),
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
      ...featured.flatMap((one) => largestSections(one, result)),
      {
        title: "Throughput",
        verbose: true,
        blocks: throughputBlocks(figures, clusters, answering.flatMap(answerTables).some(hasMarks)),
      },
      {
        title: "Runs",
        only: ["page"],
        blocks: [hasPassed ? `${checked}.` : null, ...runBlocks(runs, clusters, folder)],
      },
      {
        title: "Method",
        only: ["page"],
        blocks: [
          { facts: [...METHOD, ...siteFacts(first), networkFact(clusters), ...hostFacts(machine), repeat] },
          ...releaseTexts(answering),
        ],
      },
    ],
  };
}

/** Says beside the answer which load it holds for, and whether that is all of the user's plan. */
function planSummary(result: ReadModesResult, cluster: ClusterResult | undefined): readonly string[] {
  if (result.plan === undefined || cluster === undefined) return [];
  const { length } = result.plan.differences;
  const differences = length === 0 ? "" : ` The report names ${plural(length, "difference")} from the plan.`;
  return [`Load: ${loadText(cluster, result)}.${differences}`];
}

/** What was taken from the user's plan, and what was not. Empty without a plan. */
function planSection({ plan, load }: ReadModesResult): ResultSection {
  if (plan === undefined) return { blocks: [] };
  const differences = differenceTexts(plan);
  const rest = "The benchmark chooses the durations, and adds its own warm-up, partitions and tests of throughput.";
  const same = differences.length === 0 ? " Nothing else was left out or changed." : "";
  return { title: "Differences from the plan", blocks: [`${planLoadText(plan, load)} ${rest}${same}`, ...differences] };
}

/** The table of a target's largest cluster, if a smaller one gave the answer. Only it has all partitions. */
function largestSections({ largest, answering }: Featured, result: ReadModesResult): readonly ResultSection[] {
  if (largest === answering) return [];
  const conditions: Text = { text: conditionsText(largest, result), style: "soft" };
  const title = `On ${largest.target} with ${plural(largest.members, "member")}`;
  return [{ title, only: ["page"], blocks: [conditions, answerHtml(largest), markLegend(answerTables(largest))] }];
}

function runTable(runs: ReadModesResult["runs"], folder: string): Block {
  return {
    columns: [
      { title: "run", kind: "name" },
      { title: "verdict", kind: "text" },
    ],
    rows: runs.map(({ subject, said, report }) => [
      subject,
      report === null ? said : { text: said, link: relative(folder, report) },
    ]),
  };
}

function runBlocks(
  runs: ReadModesResult["runs"],
  clusters: readonly ClusterResult[],
  folder: string,
): readonly Block[] {
  const hasSweep = clusters.some(({ rates }) => rates.length > 0);
  return [runTable(runs, folder), { text: hasSweep ? `${SWEEP_LEGEND} ${RUNS_LEGEND}` : RUNS_LEGEND, style: "soft" }];
}

/** The sentences above a cluster's tables. */
type Summary = readonly (Text | null)[];

function answerHead(
  cluster: ClusterResult,
  hasOthers: boolean,
  fallback: string | null,
): Pick<ResultDocument, "headline" | "success" | "proof" | "next"> {
  const { isAnswered, answer, findings, advice } = conclude(cluster);
  return {
    ...(!isAnswered && { success: "UNANSWERED" }),
    headline: hasOthers ? `${cluster.target}: ${answer}` : answer,
    proof: fallback === null ? findings : [fallback, ...findings],
    ...(advice !== null && { next: [{ text: advice }] }),
  };
}

/** What limited the cluster's rows. The host's limits are details, because the figures that they affect are marked. */
function caveatsOf(cluster: ClusterResult, hasAnswer: boolean): readonly Caveat[] {
  const { healthy, partitions: partitioned } = cluster.limits;
  return Object.entries({ healthy, partitioned }).flatMap(([part, limits]) =>
    limitCaveats(limits).map((caveat): Caveat => {
      const isOfHost = caveat.kind === "host-stall" || caveat.kind === "all-cores" || caveat.kind === "cpu-limit";
      const isDetail = isOfHost || !hasAnswer || part !== "healthy";
      return { ...caveat, detail: `${clusterText(cluster)}, ${part}: ${caveat.detail}`, ...(isDetail && { isDetail }) };
    }),
  );
}

function roundTripWarnings({ target, roundTrips, path }: ClusterResult): readonly string[] {
  const text = roundTripWarning(roundTrips, path);
  return text === null ? [] : [`${target}: ${text}`];
}

/** Looks at the cells, because a table leaves out some marked figures. A row's label can have a ~ as part of a path. */
function hasMarks(table: TextBlock): boolean {
  if (typeof table === "string" || !("rows" in table)) return false;
  return table.rows.some((row) => row.slice(1).some((cell) => styled(cell).text.includes(MARK)));
}

function warning(text: string | null): Text | null {
  return text === null ? null : { text: `${text}.`, style: "warning" };
}

function markLegend(tables: readonly TextBlock[]): Text | null {
  return tables.some(hasMarks) ? { text: MARK_LEGEND, style: "soft" } : null;
}

/** What the tables of these clusters need explained in every medium. */
function commonLegends(answering: readonly ClusterResult[]): readonly (Text | null)[] {
  const majority: Text | null = answering.some(hasMajorityRow) ? { text: MAJORITY_LEGEND, style: "soft" } : null;
  const lacksMedian = answering.some((cluster) => lacksPercentile(cluster, "p50"));
  return [
    majority,
    answering.length > 0 ? { text: OLD_VALUES_LEGEND, style: "soft" } : null,
    lacksMedian ? { text: MEDIAN_LEGEND, style: "soft" } : null,
    markLegend(answering.flatMap(answerTables)),
  ];
}

function pageLegends(answering: readonly ClusterResult[]): readonly (Text | null)[] {
  return [{ text: ANSWER_LEGEND, style: "soft" }, ...commonLegends(answering), { text: STATE_LEGEND, style: "soft" }];
}

function textLegends(answering: readonly ClusterResult[]): readonly (Text | null)[] {
  const lacksTail = answering.some((cluster) => lacksPercentile(cluster, "p99"));
  return [...commonLegends(answering), lacksTail ? { text: TAIL_LEGEND, style: "soft" } : null];
}

/** Null with a user's plan, whose load is in the head. */
function loadLine(cluster: ClusterResult, result: ReadModesResult): Text | null {
  return result.plan === undefined ? { text: `Load: ${loadText(cluster, result)}.`, style: "soft" } : null;
}

/** `isMarkExplained` is set if the legend of the mark is already above the table. */
function throughputBlocks(
  figures: ReadModesResult["figures"],
  clusters: readonly ClusterResult[],
  isMarkExplained: boolean,
): readonly (Block | null)[] {
  if (figures.length === 0) return [];
  const table = throughputTable(figures, clusters);
  const legend = clusters.some(hasLists) ? `${GETS_LEGEND} ${THROUGHPUT_LEGEND}` : THROUGHPUT_LEGEND;
  return [table, { text: legend, style: "soft" }, isMarkExplained ? null : markLegend([table])];
}

function textSections(cluster: ClusterResult, result: ReadModesResult, summary: Summary): readonly ResultSection[] {
  const only = ["terminal", "markdown"] as const;
  const [healthy = null, ...partitioned] = answerTables(cluster);
  return [
    { title: conditionsText(cluster, result), only, blocks: [...summary, healthy] },
    ...partitioned.map((table) => ({ only, blocks: [table] })),
  ];
}

/** The name of a release does not tell which binary it is. */
function releaseTexts(clusters: readonly ClusterResult[]): readonly Text[] {
  return clusters.flatMap(({ target, build }) =>
    build?.origin === undefined
      ? []
      : [{ text: `Build of ${target}: ${fullBuildText(build)}.`, style: "soft" } as const],
  );
}

function siteFacts(cluster: ClusterResult | undefined): readonly Fact[] {
  return cluster?.sites === undefined ? [] : [["sites", cluster.sites]];
}

function hostFacts(machine: ReadModesResult["machine"]): readonly Fact[] {
  if (machine === null) return [];
  const { cpu, filesystem, fsyncP99Ns, node, faultlineVersion } = machine;
  const hardware = `${cpu}, ${coresText(machine)}, ${filesystem}, fsync p99 ${formatDuration(fsyncP99Ns)}`;
  return [["host", `${hardware}, Node ${node}, faultline ${faultlineVersion}`]];
}

function networkFact(clusters: readonly ClusterResult[]): Fact {
  const paths = clusters.some(({ path }) => path === "direct")
    ? "A healthy cluster without a round trip has no proxies. In all other rows, every link has one."
    : "Every link has a proxy.";
  return ["network", `${paths} Proxies add the round trips, which each run measures before its load.`];
}

function subjectText(cluster: ClusterResult): string {
  const { target, members, bySite } = cluster;
  const sites = bySite.length === 0 ? "" : ` in ${plural(bySite.length, "simulated site")}`;
  return `${target}, ${plural(members, "member")}${sites}${distanceText(cluster)}`;
}

/** Such as ", round trips of 1.2 ms (measured 1.31 ms before the load)". Empty for a single member. */
function distanceText({ members, delayMs, roundTrips }: ClusterResult): string {
  if (members === 1) return "";
  const requested = roundTrips.length === 0 ? [2 * delayMs] : roundTrips.map(({ requestedMs }) => requestedMs);
  return `, round trips of ${requested.map((ms) => roundTripText(ms, roundTrips)).join(" and ")}`;
}

function conditionsText(cluster: ClusterResult, result: ReadModesResult): string {
  return `${subjectText(cluster)}; ${loadText(cluster, result)}`;
}

function loadText(cluster: ClusterResult, { load, plan }: ReadModesResult): string {
  const { path, partitions } = cluster;
  const proxies = path === "direct" && partitions.length > 0 ? "proxies only for partitions" : PATH_TEXTS[path];
  const watchers = plural(load.watchersPerMember * cluster.members, "watcher");
  const mix =
    plan === undefined ? `${load.writePercent} % puts` : `${mixText(load.mix, load.keysPerList)}, ${watchers}`;
  const requests = `${formatCount(load.ratePerSecond)} requests/s, ${mix}, ${load.deadlineMs / 1000} s timeout`;
  return `${requests}; ${proxies}`;
}

function chartSections(featured: readonly Featured[], clusters: readonly ClusterResult[]): readonly ResultSection[] {
  return [
    chartSection(
      "Latency and load",
      "Gets in each read mode are offered at 10 to 90 % of their highest throughput. A point is missing if it has too few samples, or if so many requests timed out that its percentile is unknown.",
      featured.flatMap(({ largest }) => [rateChart(largest), warning(limitText(largest.limits.rates))]),
    ),
    chartSection(
      "Latency and distance",
      "A linearizable read waits for the leader to hear from a quorum, and a watch for the put to be committed. A serializable read waits for no other member.",
      featured.map(({ answering }) => roundTripChart(answering, clusters)),
    ),
    chartSection(
      "Staleness in a partition",
      "Staleness grows from the first write that the majority accepts. The height of a peak only reflects when the experiment healed the partition: the store sets no bound. A line has a gap while no read succeeds.",
      featured.map(({ largest }) => ageChart(largest)),
    ),
  ];
}

function chartSection(title: string, introduction: string, charts: readonly (Chart | Text | null)[]): ResultSection {
  return { title, only: ["page"], blocks: charts.every((chart) => chart === null) ? [] : [introduction, ...charts] };
}
