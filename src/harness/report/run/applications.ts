/** Shows a run's applications, and its plugins' history entries: lanes for the timeline, and the output as a table. */

import { exitText } from "../../apps/checks/kind.ts";
import { isLoss } from "../../apps/metrics/claims.ts";
import { holdsOf, pausesOf } from "../../apps/metrics/holds.ts";
import { type AppRecord, type AppRecordOf, recordsOfKind } from "../../apps/model/checks.ts";
import type { EndCause } from "../../apps/model/traffic.ts";
import type { Span } from "../../metrics/intervals.ts";
import type { AppSummary } from "../../model/app-samples.ts";
import { isSystemError } from "../../model/exit.ts";
import { clip, formatCount, formatRoughDuration, formatTimestamp, plural } from "../../model/format.ts";
import { PERMISSIONS_ENTRY } from "../../model/permissions.ts";
import type { Plan } from "../../model/plan.ts";
import { RECIPES_ENTRY } from "../../model/recipes.ts";
import { V2_OPERATION } from "../../model/v2-register.ts";
import type { Verdict } from "../../model/verdict.ts";
import { HistoryError, openHistory } from "../../stored/reader.ts";
import { historyOf, isUnfinished, RUN_FILES } from "../../stored/run-files.ts";
import { type Html, html } from "../document/html.ts";
import { dataTable, folded } from "../document/table.ts";
import type { Lane, LaneSet, PlotSpan } from "../plot/model.ts";

const KEYS = [
  { label: "holder", colour: "var(--series-4)" },
  { label: "frozen", colour: "var(--unknown)", dashed: true },
  { label: "not running", colour: "var(--invalid)", dashed: true },
  { label: "output", colour: "var(--soft)" },
  { label: "key change", colour: "var(--series-2)" },
  { label: "plugin's entry", colour: "var(--series-5)" },
  { label: "lost lease or key", colour: "var(--invalid)" },
  { label: "failing calls", colour: "var(--error-3)" },
  { label: "no successful call", colour: "var(--error-0)" },
  { label: "calls unseen", colour: "var(--soft)", dashed: true },
  { label: "view behind", colour: "var(--error-2)" },
];
const [HOLDER, FROZEN, DOWN, OUTPUT, KEY_CHANGE, ENTRY, LOSS] = [0, 1, 2, 3, 4, 5, 6];
const [FAILING, OUTAGE, UNSEEN, BEHIND] = [7, 8, 9, 10];
/** A lane has at most this many marks, and as many bars. */
const MARKS_MAX = 250;
const ENTRY_LANES_MAX = 12;
const ROWS_MAX = 500;
const ROWS_OPEN = 30;
const UNLISTED: readonly AppRecord["kind"][] = [
  "ended",
  "tapped",
  "connected",
  "contact",
  "lease-granted",
  "asked",
  "key-owned",
  "watch-opened",
  "watch-closed",
  "hold-probed",
  "lag-measured",
];
const END_TEXTS: Readonly<Record<EndCause, string>> = {
  owner: "at its own request",
  other: "at another instance's request",
  fault: "through a fault",
  expiry: "by expiry",
  unknown: "for a reason that was not seen",
};

/** One mark for each slice of the run that has any events, with the text of the first. */
class Marks {
  readonly #sliceNs: number;
  readonly #key: number;
  readonly #slices = new Map<number, { readonly first: PlotSpan; more: number }>();

  constructor(durationNs: number, key: number) {
    this.#sliceNs = durationNs / MARKS_MAX;
    this.#key = key;
  }

  add(atNs: number, text: string): void {
    const index = Math.floor(atNs / this.#sliceNs);
    const slice = this.#slices.get(index);
    const first = { from: atNs, to: atNs, key: this.#key, label: clip(text, 120) };
    if (slice === undefined) this.#slices.set(index, { first, more: 0 });
    else slice.more++;
  }

  get spans(): readonly PlotSpan[] {
    return [...this.#slices.values()]
      .map(({ first, more }) => (more === 0 ? first : { ...first, detail: `and ${formatCount(more)} more` }))
      .sort((a, b) => a.from - b.from);
  }
}

/** A lane for each instance and for each application's keys, followed by `entries`. */
export function applicationLanes(
  records: readonly AppRecord[],
  entries: readonly Lane[],
  durationNs: number,
  summaries: readonly AppSummary[] = [],
): LaneSet {
  const lanes = [...Map.groupBy(records, ({ app }) => app)].flatMap(([app, own]) => {
    const changes = new Marks(durationNs, KEY_CHANGE);
    for (const change of recordsOfKind(own, "key")) changes.add(change.atNs, recordText(change));
    const instances = [...Map.groupBy(own, (record) => ("instance" in record ? record.instance : null))]
      .flatMap(([label, all]) =>
        label === null ? [] : instanceLane(label, [...all, ...recordsOfKind(own, "ended")], durationNs),
      )
      .map((lane) => ({ ...lane, rows: [...lane.rows, ...symptomRows(lane.label, summaries)] }))
      .sort((a, b) => a.label.localeCompare(b.label));
    return [...instances, { label: `${app} keys`, rows: [changes.spans] }];
  });
  return { keys: KEYS, lanes: [...lanes, ...entries] };
}

function instanceLane(label: string, records: readonly AppRecord[], durationNs: number): Lane {
  const bar = (key: number, from: number, to: number, text: string): PlotSpan => ({
    from,
    to: Math.min(to, durationNs),
    key,
    label: text,
  });
  const lives = records.filter(({ kind }) => kind === "started" || kind === "exited");
  const bars = [
    ...holdsOf(records).flatMap(({ acting, acquired }) =>
      acting.map(({ startNs, endNs }) => bar(HOLDER, startNs, endNs, acquired.text)),
    ),
    ...(pausesOf(records).get(label) ?? []).map(({ startNs, endNs }) => bar(FROZEN, startNs, endNs, "frozen")),
    ...lives.flatMap((one, i) =>
      one.kind === "exited" ? bar(DOWN, one.atNs, lives[i + 1]?.atNs ?? durationNs, exitText(one)) : [],
    ),
  ];
  const output = new Marks(durationNs, OUTPUT);
  for (const record of records)
    if ("text" in record || record.kind === "dropped") output.add(record.atNs, recordText(record));
  const losses = new Marks(durationNs, LOSS);
  for (const loss of lossesOf(records)) losses.add(loss.atNs, recordText(loss));
  const marks = [...output.spans, ...losses.spans].sort((a, b) => a.from - b.from);
  const longest = bars.sort((a, b) => b.to - b.from - (a.to - a.from)).slice(0, MARKS_MAX);
  return { label, rows: [longest.sort((a, b) => a.from - b.from), marks] };
}

/** One row with the instance's failures, outages and lags. None if it had none. */
function symptomRows(name: string, summaries: readonly AppSummary[]): Lane["rows"] {
  const own = summaries.flatMap(({ periods }) => periods).find(({ instance }) => instance === name);
  if (own === undefined) return [];
  const bar = (key: number, { startNs, endNs }: Span, label: string): PlotSpan => ({
    from: startNs,
    to: endNs,
    key,
    label,
  });
  const length = ({ startNs, endNs }: Span): string => formatRoughDuration(endNs - startNs);
  const bars = [
    ...own.failures.map((period) => bar(FAILING, period, `${plural(period.count, "call")} failed`)),
    ...own.outages.map((period) => bar(OUTAGE, period, `no successful call for ${length(period)}`)),
    ...own.unseen.map((period) => bar(UNSEEN, period, period.reason)),
    ...own.lags.map((period) => bar(BEHIND, period, `view behind for ${length(period)}`)),
  ];
  return bars.length === 0 ? [] : [bars.sort((a, b) => a.from - b.from)];
}

/** One instance's losses. A lease that it left to expire after it had removed that lease's keys is not among them. */
function lossesOf(records: readonly AppRecord[]): readonly AppRecord[] {
  const owned = recordsOfKind(records, "key-owned");
  const kept = new Set(owned);
  const latest = new Map<string, AppRecordOf<"key-owned">>();
  for (const record of records) {
    if (record.kind === "key-owned") latest.set(record.key, record);
    const unlocked = record.kind === "key-removed" && record.by === "owner" ? latest.get(record.key) : undefined;
    if (unlocked !== undefined) kept.delete(unlocked);
  }
  const emptied = new Set(owned.map(({ lease }) => lease));
  for (const { lease } of kept) emptied.delete(lease);
  return records
    .filter(isLoss)
    .filter((loss) => !(loss.kind === "lease-ended" && loss.by === "expiry" && emptied.has(loss.lease)));
}

/** A lane for each name of a plugin's entries. Empty if the history cannot be read, which the checks report. */
export async function readEntryLanes(
  folder: string,
  plan: Plan,
  { checks }: Verdict,
  durationNs: number,
): Promise<readonly Lane[]> {
  // Reading a long history takes seconds. Only a plugin's check has its label stored.
  if (plan.plugins === undefined && checks.every(({ label }) => label === undefined)) return [];
  // A killed run has not searched its entries for secrets.
  if (isUnfinished(folder)) return [];
  const lanes = new Map<string, Marks>();
  try {
    const { records } = await openHistory(historyOf(folder), undefined, (line) => line.includes('"custom"'));
    for await (const record of records) {
      if (record.type !== "custom" || [V2_OPERATION, RECIPES_ENTRY, PERMISSIONS_ENTRY].includes(record.name)) continue;
      const name = lanes.has(record.name) || lanes.size < ENTRY_LANES_MAX ? record.name : "other entries";
      const marks = lanes.get(name) ?? new Marks(durationNs, ENTRY);
      lanes.set(name, marks);
      marks.add(record.endNs, JSON.stringify(record.data));
    }
  } catch (error) {
    if (!(error instanceof HistoryError) && !isSystemError(error)) throw error;
  }
  return [...lanes].map(([name, { spans }]) => ({ label: clip(name, 40), rows: [spans] }));
}

/** The situations that the checks needed, and whether each arose. Null if the verdict names none. */
export function applicationSituations({ checks }: Verdict): Html | null {
  const rows = checks.flatMap(({ situations = [] }) =>
    situations.map(({ app, tests, needs, arose }) => [
      app,
      tests,
      needs,
      arose ? "yes" : html`<b class="caveat">no</b>`,
    ]),
  );
  const columns = ["application", "to test", "the run needed", "arose"].map(
    (title) => ({ title, kind: "text" }) as const,
  );
  return rows.length === 0 ? null : dataTable(columns, rows);
}

/** What the applications printed and did. Of a long list, the part nearest to their first violation is shown. */
export function applicationOutput(records: readonly AppRecord[], { checks }: Verdict): Html | null {
  const all = records.filter(isListed);
  if (all.length === 0) return null;
  const times = checks.flatMap(({ subject, findings }) =>
    subject === undefined ? [] : findings.flatMap(({ atNs }) => atNs ?? []),
  );
  const firstNs = times.length === 0 ? 0 : Math.min(...times);
  const start = Math.max(0, all.filter(({ atNs }) => atNs < firstNs).length - ROWS_MAX / 2);
  const rows = all
    .slice(start, start + ROWS_MAX)
    .map((record) => [
      formatTimestamp(record.atNs),
      "instance" in record ? record.instance : record.app,
      "text" in record ? html`<code>${record.text}</code>` : recordText(record),
    ]);
  const columns = ["time", { title: "source", kind: "name" }, { title: "line or event", kind: "text" }] as const;
  const omitted = recordsOfKind(records, "ended").reduce((sum, one) => sum + one.omitted, 0);
  const notes = [
    rows.length < all.length ? `${RUN_FILES.apps} has ${plural(all.length - rows.length, "more event")}.` : "",
    omitted > 0 ? `${formatCount(omitted)} lines and key changes were too many to keep; see ${RUN_FILES.logs}/.` : "",
  ];
  return html`${folded(rows, ROWS_OPEN, "events", (some) => dataTable(columns, some))}<p class="soft after">${notes.join(" ")}</p>`;
}

/** Routine traffic would crowd out the lines, since a short lock causes several records for each hold. */
function isListed(record: AppRecord): boolean {
  return "by" in record ? record.by !== "owner" : !UNLISTED.includes(record.kind);
}

function recordText(record: AppRecord): string {
  switch (record.kind) {
    case "line":
    case "acquired":
    case "released":
      return record.text;
    case "key":
      return `${record.value === null ? "delete" : "put"} ${record.key}${record.value ? ` = ${record.value}` : ""} (revision ${record.revision})`;
    case "exited":
      return `${exitText(record)}${record.planned ? " (by a fault)" : ""}`;
    case "lease-revoked":
      return `a fault revokes its lease (TTL ${record.ttlMs / 1000} s)`;
    case "lease-ended":
      return `its lease ${record.lease} (TTL ${record.ttlMs / 1000} s) ended ${END_TEXTS[record.by]}`;
    case "key-removed":
      return `it lost its key ${record.key} ${END_TEXTS[record.by]}`;
    case "unobserved":
      return `some of its traffic is not recorded: ${record.reason}`;
    case "dropped":
      return "output was dropped";
    case "compared":
      return `its view differs from the store's ${plural(record.keys, "key")} in ${formatCount(record.stale + record.moving)}`;
    case "watch-compacted":
      return "a fault has compacted the history past its watch";
    case "not-compared":
    case "not-probed":
      return record.reason;
    case "verified":
      return `verify${record.of === undefined ? "" : ` for ${record.of}`} ${record.code === null ? "did not finish" : `exited with code ${record.code}`}: ${record.output}`;
    default:
      return record.kind;
  }
}
