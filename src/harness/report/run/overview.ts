/** The headline metrics of a run's page, with the notes that qualify them. */

import {
  capitalize,
  formatCount,
  formatDuration,
  formatRate,
  formatShare,
  formatTimestamp,
  NO_VALUE,
  plural,
} from "../../model/format.ts";
import { OPEN_LOOP, WHOLE_RUN } from "../../model/metric.ts";
import {
  comparedKinds,
  OPERATIONS,
  type OperationClass,
  type ReadKind,
  readClass,
  readClasses,
  readModeOf,
} from "../../model/operations.ts";
import type { Samples } from "../../model/samples.ts";
import type { ConditionSummary, Scope, ScopeSummary } from "../../model/stored-run.ts";
import { stalenessOf, type Verdict } from "../../model/verdict.ts";
import { evidenceLabel } from "../document/head.ts";
import { type Html, html } from "../document/html.ts";
import { styled } from "../document/result.ts";
import { dataTable } from "../document/table.ts";
import { tileGrid } from "../document/tiles.ts";
import { acceptedErrorsText } from "../text/accepted-errors.ts";
import { comparisonTexts, onlyClassOf } from "../text/comparison.ts";
import { environmentRemarks } from "../text/environment.ts";
import { episodeValues, healText } from "../text/episodes.ts";
import { GROUPS_LEGEND } from "../text/groups.ts";
import {
  type Cell,
  cellText,
  ERRORS_SENTENCE,
  hasErrors,
  indicativeText,
  isMarked,
  isState,
  type LatencyMeasure,
  latencyCell,
  latencyText,
  MARK_LEGEND,
  sharedTail,
} from "../text/indicative.ts";
import { peakText, rateText } from "../text/limit.ts";
import { READ_NOUNS } from "../text/measured/read-cost.ts";
import { worstPlaceTexts } from "../text/places.ts";
import { itemized } from "../text/policy.ts";
import { relistFacts } from "../text/relist.ts";
import { errorsText, isUnavailable, UNAVAILABLE } from "../text/requests.ts";
import { brokenRunLimit } from "./caveats.ts";
import { classDot } from "./intervals.ts";
import { highestText, type Period, periodTitle, STALENESS_COLUMN, widePeriods } from "./periods.ts";

const TILES_PER_ROW_MAX = 6;

const CONDITION_LABELS = {
  healthy: ["before faults", "Before the first fault"],
  faults: ["during faults", "While any fault was active"],
  recovery: ["recovery", "After the first fault, while none was active"],
} as const;

/** The notes stand under the metrics: beside the outcome, they would read as doubts about the checks. */
export function overview(samples: Samples, verdict: Verdict, scope: Scope | null): Html {
  // The notes of a check are in its row.
  const remarks = itemized(verdict.outcome.notes).filter(
    (one) => evidenceLabel(one) === "NOTE" && one.source?.type !== "check",
  );
  const notes = new Set([...environmentRemarks(samples.environment).notes, ...remarks.map(({ summary }) => summary)]);
  return html`${scope === null ? null : metrics(samples, verdict, scope)}
${[...notes].map((text) => html`<p class="soft after">Note: ${text}</p>`)}`;
}

/** The few values that sum up a run. */
export function tileRow(samples: Samples, verdict: Verdict, scope: Scope | null): Html | null {
  if (scope === null) return html`<p>No phase was measured.</p>`;
  const shown = hasRequests(samples, scope)
    ? tiles(samples, verdict, scope)
    : [...restoreTiles(samples), ...failoverTiles(samples)];
  return tileGrid(shown, TILES_PER_ROW_MAX);
}

/** A plan that only runs applications has none. */
function hasRequests({ unsent }: Samples, { requests: { ok, failed, unknown } }: Scope): boolean {
  return ok + failed + unknown + unsent > 0;
}

function metrics(samples: Samples, verdict: Verdict, scope: Scope): Html | null {
  if (!hasRequests(samples, scope)) return null;
  const tables = periodTables(samples, verdict) ?? readModes(samples, verdict, scope);
  const limit = brokenRunLimit(samples, verdict);
  const sentences = [
    ...(limit === null ? [] : [limit]),
    ...relistFacts(samples).map(([name, text]) => `${capitalize(name)}: ${styled(text).text}`),
    // That a faulted member had errors and an outage is no news.
    ...worstPlaceTexts(samples, scope.conditions.length > 0 ? ["p50"] : undefined),
    ...comparisonTexts(samples),
  ];
  const figures = html`${tables && html`<div class="overview">${tables}</div>`}
${sentences.map((text) => html`<p class="after">${text}.</p>`)}`;
  const cells = tableCells(samples, verdict, scope);
  const dash = cells.includes(NO_VALUE) ? ` A dash (${NO_VALUE}) means too few samples.` : "";
  const mark = [...cells, ...tileLatencies(scope)].some(isMarked) ? ` ${MARK_LEGEND}.` : "";
  // The marks already say which latencies are in doubt.
  const indicative = mark === "" ? indicativeText(samples) : null;
  const doubt = indicative === null ? "" : ` Some are ${indicative}. That does not affect the checks.`;
  const { columns, periods } = widePeriods(samples, verdict);
  const ofRows = [
    periods.some(({ who }) => who !== undefined) ? `${GROUPS_LEGEND}.` : null,
    highestText(periods),
    cells.some(hasErrors) ? ERRORS_SENTENCE : null,
  ].map((text) => (text === null ? "" : ` ${text}`));
  const stale = columns.includes(STALENESS_COLUMN)
    ? " A read is stale by the time for which the store had already acknowledged a newer revision."
    : "";
  return html`${figures}<p class="soft after">${scopeText(scope)}${timingText(samples)}${ofRows.join("")}${stale}${dash}${mark}${doubt}</p>`;
}

/** The cells of the periods' tables, or else of the table of read modes. */
function tableCells(samples: Samples, verdict: Verdict, scope: Scope): readonly Cell[] {
  const { periods } = widePeriods(samples, verdict);
  if (periods.length > 0) return periods.flatMap(({ rows }) => rows.flat());
  return kindsIn(samples, scope).flatMap((kind) => filledRows(readModeRows(kind, samples, verdict, scope)).flat());
}

/** The terminal's table, with its periods side by side; null without an open loop, and for the earliest releases. */
function periodTables(samples: Samples, verdict: Verdict): Html | null {
  const { columns, periods } = widePeriods(samples, verdict);
  if (periods.some(({ who }) => who !== undefined))
    return html`<table class="modes sides">${periods.map((period) => periodRows(period, columns))}</table>`;
  const head = columns.map((title) => html`${title}`);
  const tables = periods.flatMap(
    ({ name, rows }) =>
      sideBySide(name, head, Object.fromEntries(rows.map(([label, ...cells]) => [label, cells]))) ?? [],
  );
  return tables.length === 0 ? null : html`${tables}`;
}

/** With groups of members, the periods are too many for one line, so they share the columns of one table. */
function periodRows(period: Period, columns: readonly string[]): Html {
  const titles = columns.map((title) => ((period.group && period.who) || title !== STALENESS_COLUMN ? title : ""));
  const head = [periodTitle(period), ...titles].map((title) => html`<th scope="col">${title}</th>`);
  return html`<tbody><tr>${head}</tr>\n${period.rows.map(tableRow)}</tbody>`;
}

function tableRow(cells: readonly Cell[]): Html {
  const [label = "", first] = cells;
  if (isState(first))
    return html`<tr><td>${cellText(label)}</td><td class="state" colspan="${cells.length - 1}">${first.text}</td></tr>\n`;
  return html`<tr>${cells.map((cell) => html`<td>${cellText(cell)}</td>`)}</tr>\n`;
}

function scopeText({ loop, pooled, isMerged }: Scope): string {
  const merged = isMerged ? " Each percentile is the highest of any interval and request type." : "";
  if (pooled === undefined) return `Measured over the ${loop}-loop phases by an earlier release.${merged}`;
  const { phases, durationNs } = pooled;
  const names =
    phases.length > 3 ? `${phases.length} phases` : `phase${phases.length > 1 ? "s" : ""} ${phases.join(", ")}`;
  return `Measured over ${names} (${loop} loop, ${formatDuration(durationNs)}). Latencies are of successful requests.${merged}`;
}

/** Explains the rows that are not single requests. */
function timingText({ overview }: Samples): string {
  if (overview?.loop !== "open") return "";
  const list = " A list takes the sum of its pages' latencies.";
  const handover = " A handover lasts from a lock's release until a waiting client has it.";
  return `${overview.lists === undefined ? "" : list}${overview.handovers === undefined ? "" : handover}`;
}

function tile(label: string | Html, value: string, note: string, remark: string | null = null): Html {
  const below = remark === null ? null : html`<span class="remark">${remark}</span>`;
  return html`<div class="tile"><span>${label}</span><b>${value}</b><span>${note}</span>${below}</div>`;
}

/** Its tooltip names the metric that has the tile's value, if the run has one. */
function errorRateLabel({ openLoop, total, stretches = [] }: Samples): string | Html {
  const isWholeRun = total?.requests !== undefined && new Set(stretches.map(({ loop }) => loop)).size === 1;
  if (openLoop === undefined && !isWholeRun) return "Error rate";
  return html`<abbr title="The metric request.${openLoop === undefined ? WHOLE_RUN : OPEN_LOOP}.errors">Error rate</abbr>`;
}

function errorRate({ ok, failed, unknown }: ScopeSummary): string {
  return formatShare(failed + unknown, ok + failed + unknown);
}

function tailOf(summaries: readonly ScopeSummary[]): LatencyMeasure {
  return sharedTail(summaries.map(({ latency }) => latency))[0] ?? "max";
}

/** The tail and the median, as far as the tiles show them. */
function tileLatencies({ conditions, pooled, requests }: Scope): readonly Cell[] {
  if (conditions.length > 0) return [];
  const tail = latencyCell(requests.latency, tailOf([requests]));
  // The highest median of merged intervals says nothing about the run.
  return pooled === undefined ? [tail] : [tail, latencyCell(requests.latency, "p50")];
}

/** With faults, one throughput and one p99 would describe no part of the run, so only the tables have them. */
function tiles(samples: Samples, verdict: Verdict, scope: Scope): readonly Html[] {
  const { ok, failed, unknown, timeouts, perSecond } = scope.requests;
  const [tail, p50] = tileLatencies(scope).map(cellText);
  const median = p50 === undefined ? "highest of any interval" : `p50 ${p50}`;
  const hasFaults = scope.conditions.length > 0;
  const errors = `${hasFaults ? `${formatCount(ok)} ok, ` : ""}${errorsText(failed + unknown, timeouts)}`;
  const { recoveryNs, electionsWithoutFault: unprovoked } = samples;
  const elections = samples.total?.elections;
  const excuse = failed + unknown === 0 ? null : acceptedErrorsText(samples, verdict);
  return [
    hasFaults ? null : tile("Throughput", rateText(perSecond, scope, samples), `${formatCount(ok)} succeeded`),
    tail === undefined ? null : tile(`${tailOf([scope.requests])} latency`, tail, median),
    tile(errorRateLabel(samples), errorRate(scope.requests), errors + droppedText(samples), excuse),
    outageTile(samples, scope),
    recoveryNs === undefined ? null : tile("Time to recover", formatDuration(recoveryNs), `from ${healText(samples)}`),
    ...restoreTiles(samples),
    ...failoverTiles(samples),
    elections === undefined || (elections === 0 && !hasFaults)
      ? null
      : tile(
          "Elections",
          formatCount(elections),
          unprovoked === undefined || elections === 0 ? "" : `${formatCount(unprovoked)} without a fault`,
        ),
  ].filter((one) => one !== null);
}

export function restoreTiles({ restore }: Samples): readonly Html[] {
  if (restore === undefined) return [];
  return [
    tile(
      "Lost writes",
      formatCount(restore.lostWrites),
      `the restore undid ${plural(restore.lostRevisions, "revision")}`,
    ),
    tile("Downtime", formatDuration(restore.downtimeNs), "until the restored cluster served"),
  ];
}

function failoverTiles({ failovers = [] }: Samples): readonly Html[] {
  return failovers.map(({ app, count, maxNs }) =>
    tile(`Failover of ${app}`, formatDuration(maxNs), `max, n = ${formatCount(count)}`),
  );
}

/** The metrics of the whole run that belong to no request; null if it has none. */
export function episodesTable(samples: Samples): Html | null {
  const rows = episodeValues(samples).map(({ what, value, metric }) => [what, value, html`<code>${metric}</code>`]);
  if (rows.length === 0) return null;
  return dataTable([{ title: "whole run", kind: "name" }, "value", { title: "metric", kind: "text" }], rows);
}

/** All requests before, during and after the faults; null if there were none. */
export function conditionsTable({ conditions }: Scope): Html | null {
  if (conditions.length === 0) return null;
  const row = (text: (one: ConditionSummary) => string, unavailable = ""): readonly string[] =>
    conditions.map((one) => (isUnavailable(one.requests, one.name === "faults") ? unavailable : text(one)));
  const latency = (measure: LatencyMeasure): readonly string[] =>
    row(({ requests }) => latencyText(requests.latency, measure));
  const tail = tailOf(conditions.map(({ requests }) => requests));
  const hasWatchers = conditions.some(({ watchDelivery }) => watchDelivery.maxNs !== null);
  const head = conditions.map(
    ({ name }) => html`<abbr title="${CONDITION_LABELS[name][1]}">${CONDITION_LABELS[name][0]}</abbr>`,
  );
  return sideBySide("all requests", head, {
    throughput: row(({ requests }) => formatRate(requests.perSecond), UNAVAILABLE),
    "error rate": row(({ requests }) => errorRate(requests)),
    p50: latency("p50"),
    [tail]: latency(tail),
    max: latency("max"),
    "watch delivery max": hasWatchers ? row(({ watchDelivery }) => latencyText(watchDelivery, "max")) : [],
  });
}

/** A table's values by the name of their row. A missing value is null. */
type NamedRows = Readonly<Record<string, readonly (Cell | null)[]>>;

/** Each row that has a value, after its name. */
function filledRows(all: NamedRows): Period["rows"] {
  return Object.entries(all)
    .filter(([, cells]) => cells.some((cell) => cell !== null))
    .map(([name, cells]) => [name, ...cells.map((cell) => cell ?? NO_VALUE)]);
}

/** A small table with a column for each of `head`; null if no row has a value. */
function sideBySide(title: string, head: readonly Html[], all: NamedRows): Html | null {
  const rows = filledRows(all);
  if (rows.length === 0) return null;
  return html`<table class="modes"><thead><tr><th>${title}</th>${head.map((one) => html`<th>${one}</th>`)}</tr></thead><tbody>
${rows.map(tableRow)}</tbody></table>`;
}

/** The dropped requests that the store caused are among the timeouts. */
function droppedText({ unsent, overview }: Samples): string {
  const counted = overview?.requests?.dropped ?? 0;
  const more = unsent > counted ? `; ${formatCount(unsent - counted)} more dropped` : "";
  return counted > 0 ? `; ${formatCount(counted)} of them dropped${more}` : more;
}

function outageTile(samples: Samples, { loop, classes }: Scope): Html {
  // With faults, show the value that the terminal prints.
  const outage = samples.outage ?? samples.overview?.writeOutage ?? null;
  if (outage !== null) {
    const { startNs, endNs } = outage;
    const isLongest = (samples.overview?.writeOutage?.startNs ?? startNs) === startNs;
    const label = isLongest ? "Longest outage" : "Longest outage after a fault";
    return tile(label, formatDuration(endNs - startNs), `no write on any member from ${formatTimestamp(startNs)}`);
  }
  const outageNs = samples.overview?.outageNs;
  const writes = Object.keys(classes).some((name) => OPERATIONS[name as OperationClass].request !== "get");
  if (outageNs !== undefined && (writes || outageNs === 0))
    return tile("Longest outage", "none", writes ? "writes kept succeeding" : "reads kept succeeding");
  if (outageNs !== undefined) return tile("Longest outage", formatDuration(outageNs), "no successful read");
  return tile("Longest outage", NO_VALUE, loop === "closed" ? "needs an open loop" : "not recorded");
}

/** Linearizable beside serializable reads, in a table for each kind of read; null if the run had neither. */
export function readModes(samples: Samples, verdict: Verdict, scope: Scope): Html | null {
  const tables = kindsIn(samples, scope).flatMap((kind) => {
    const head = readClasses(kind).map((name) => html`${classDot(name)}${readModeOf(name)}`);
    return sideBySide(`${READ_NOUNS[kind]}s`, head, readModeRows(kind, samples, verdict, scope)) ?? [];
  });
  return tables.length === 0 ? null : html`${tables}`;
}

/** A closed loop counts too, although the scope may be the open loops. */
function kindsIn({ capacity }: Samples, { classes }: Scope): readonly ReadKind[] {
  const inClosedLoops = capacity.flatMap((one) => onlyClassOf(one) ?? []);
  return comparedKinds([...(Object.keys(classes) as OperationClass[]), ...inClosedLoops]);
}

function readModeRows(kind: ReadKind, samples: Samples, verdict: Verdict, { loop, classes }: Scope): NamedRows {
  const modes = readClasses(kind);
  const staleness = stalenessOf(readClass(kind, "serializable"), verdict.staleness);
  const capacityOf = (name: OperationClass): string | null => {
    const own = samples.capacity.filter((one) => onlyClassOf(one) === name);
    const rates = own.flatMap((one) => one.classes.map(({ perSecond }) => perSecond));
    const phases = own.map(({ phase }) => phase);
    return loop === "closed" || rates.length === 0 ? null : peakText(Math.max(...rates), phases, samples);
  };
  const measured = (text: (summary: ScopeSummary) => Cell): readonly (Cell | null)[] =>
    modes.map((name) => (classes[name] === undefined ? null : text(classes[name])));
  const tail = tailOf(modes.flatMap((name) => classes[name] ?? []));
  const worstNs = staleness.reduce((ns, one) => Math.max(ns, one.stale > 0 ? one.worstNs : 0), 0);
  return {
    throughput: measured(({ perSecond }) => rateText(perSecond, { loop }, samples)),
    p50: measured(({ latency }) => latencyCell(latency, "p50")),
    [tail]: measured(({ latency }) => latencyCell(latency, tail)),
    "error rate": measured(errorRate),
    "max revision staleness": [null, staleness.length === 0 ? null : worstNs === 0 ? "none" : formatDuration(worstNs)],
    "closed-loop max": modes.map(capacityOf),
  };
}
