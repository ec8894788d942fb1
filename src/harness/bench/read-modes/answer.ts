/** The table that answers "which read mode?": latency, availability and staleness by role or site of one cluster. */
import { formatCount, formatDuration, formatRoughDuration, formatShare, NO_VALUE } from "../../model/format.ts";
import { type Html, html } from "../../report/document/html.ts";
import type { TextBlock } from "../../report/document/result.ts";
import { dataTable, type Row } from "../../report/document/table.ts";
import { hasMark, withMark } from "./disturbance.ts";
import type { Service } from "./observations.ts";
import { type AccessMode, READ_MODES } from "./options.ts";
import { ofLists, type Partition, type Place, type Places } from "./places.ts";

export const ANSWER_STYLE = `
.answer { margin: 14px 0 8px; } .answer table { table-layout: fixed; } .answer thead th:first-child { width: 16%; }
.answer.lists thead th:first-child { width: 11%; }
.answer:not(.lists) thead th:nth-child(2) { width: 18%; } .answer:not(.lists) thead th:nth-child(3) { width: 40%; }
.answer .scroll { overflow: visible; } .answer thead th { position: sticky; top: 0; background: var(--card); }
.answer .data :is(th, td) { text-align: left; white-space: normal; } .answer thead th { color: var(--ink); font-size: 14px; }
.answer ~ p { font-size: 13px; } .answer small { font-size: 13px; color: var(--soft); }
.answer td:has(.down) { background: color-mix(in srgb, var(--invalid) 11%, transparent); } .answer .down b { color: var(--invalid); }
.answer td:has(.impaired) { background: color-mix(in srgb, #e3b341 17%, transparent); }
.answer :is(.down, .impaired) small { color: var(--ink); } .answer b.soft { font-weight: 400; }
@media screen and (max-width: 820px) {
  main .data tr { grid-template-columns: repeat(2, 1fr); }
  .answer .data tr { grid-template-columns: repeat(3, 1fr); gap: 2px; }
  .answer .data [data-label] { justify-content: start; padding: 3px 4px; } .answer .tail { display: block; }
  .answer.lists .data tr { grid-template-columns: repeat(2, 1fr); } .answer.lists .data td:last-child { grid-column: 1 / -1; }
}
`;

/** A wait counts as a pause if it exceeds the median latency by this much. */
const PAUSE_MIN_NS = 500e6;

interface Cell {
  readonly state: "fine" | "impaired" | "down";
  /** The median latency, or why there is none. */
  readonly lead: string;
  readonly isLeadMarked?: boolean;
  /** The p99 latency. Empty if it has too few samples. */
  readonly tail: string;
  readonly availability: string;
  readonly age: string;
}

/** One way to learn a value, as the clients of one place saw it. */
interface Access {
  readonly mode: AccessMode;
  /** Its names on the page and in the terminal. */
  readonly title: string;
  readonly label: string;
  /** For lists, it has them in place of its gets. */
  readonly place: Place;
}

interface Group {
  readonly heading: string;
  /** Whether the terminal has room for the count of old values. The page always shows it. */
  readonly showsOldValues: boolean;
  readonly rows: readonly { readonly label: string; readonly place: Place }[];
}

/** The table for the page, with a column for each access. */
export function answerHtml(places: Places): Html {
  const rows = groupsOf(places).flatMap(({ heading, rows }): Row[] => [
    { heading },
    ...rows.map(({ label, place }) => [
      label,
      ...accessesOf(place).map((access) => cellHtml(cellOf(access), oldValuesSentence(access))),
    ]),
  ]);
  const titles = places.byRole
    .slice(0, 1)
    .flatMap(accessesOf)
    .map(({ title }) => title);
  const table = dataTable([{ title: "client of", kind: "name" }, ...titles], rows);
  return html`<div class="${hasLists(places) ? "answer lists" : "answer"}">${table}</div>`;
}

/** The same for the terminal and Markdown: a table for each state of the cluster, with a row for each access. */
export function answerTables(places: Places): readonly TextBlock[] {
  return groupsOf(places).map(({ heading, showsOldValues, rows }) => ({
    columns: [
      { title: heading, kind: "name" },
      { title: "mode", kind: "name" },
      "p50",
      "p99",
      "availability",
      "staleness",
      ...(showsOldValues ? ["old values"] : []),
    ],
    rows: rows.flatMap(({ label, place }) =>
      accessesOf(place).map((access) => {
        const { lead, tail, availability, age } = cellOf(access);
        const oldValues =
          showsOldValues && access.mode === "serializable" ? oldValuesText(access.place.serializable) : "";
        return [label, access.label, lead, tail, availability, age, ...(showsOldValues ? [oldValues] : [])].map(
          (text) => text || NO_VALUE,
        );
      }),
    ),
  }));
}

/** Whether a row pools the clients of a majority. */
export function hasMajorityRow({ partitions }: Places): boolean {
  return partitions.some(({ others }) => others.hasQuorum);
}

export function hasLists({ byRole }: Places): boolean {
  return ofLists(byRole).length > 0;
}

/** Whether a row has successes, but too few for this percentile. */
export function lacksPercentile(places: Places, percentile: "p50" | "p99"): boolean {
  const accesses = groupsOf(places).flatMap(({ rows }) => rows.flatMap(({ place }) => accessesOf(place)));
  return accesses.some(({ place, mode }) => place[mode].successes > 0 && place[mode][`${percentile}Ns`] === null);
}

/** The healthy cluster by site, if it has the sites of a plan, and otherwise by role. */
export function healthyPlaces({ byRole, bySite }: Places): readonly Place[] {
  return bySite.length > 0 ? bySite : byRole;
}

/** A place within a sentence: "the leader", "a follower" or "east". */
export function placeText({ name }: Place): string {
  if (name === "follower") return "a follower";
  return name === "leader" || name === "others" ? `the ${name}` : name;
}

/** The time for which an access mode stopped before it resumed, or null if it did not do both. */
export function pauseOf(place: Place, mode: AccessMode): number | null {
  const { pauseNs, p50Ns } = place[mode];
  return pauseNs !== null && pauseNs >= (p50Ns ?? 0) + PAUSE_MIN_NS ? pauseNs : null;
}

/** Whether the place got none of the writes that were acknowledged elsewhere, so that its data kept ageing. */
export function isLeftBehind({ hasQuorum, watch }: Place): boolean {
  return !hasQuorum && watch.answered === 0;
}

export function percentileText(service: Service, percentile: "p50" | "p99"): string {
  return withMark(service, percentile, formatDuration(service[`${percentile}Ns`]));
}

/** For example "3 of 1,200". A share would look like a property of the store, but it depends on the load's keys. */
export function oldValuesText(reads: Service): string {
  const { outdated, successes } = reads;
  if (outdated === null) return "";
  return `${withMark(reads, "outdated", formatCount(Math.round(outdated * successes)))} of ${formatCount(successes)}`;
}

function accessesOf(place: Place): readonly Access[] {
  const [lists] = ofLists([place]);
  const reads = (noun: string, of: Place): readonly Access[] =>
    READ_MODES.toReversed().map((mode) => {
      const title = `${mode} ${noun}`;
      return { mode, title, label: lists === undefined ? mode : title, place: of };
    });
  return [
    ...(lists === undefined ? reads("read", place) : [...reads("get", place), ...reads("list", lists)]),
    { mode: "watch", title: "watch", label: "watch", place },
  ];
}

function groupsOf(places: Places): readonly Group[] {
  const healthy = healthyPlaces(places).map((place) => ({ label: labelOf(place), place }));
  return [{ heading: "Healthy", showsOldValues: true, rows: healthy }, ...places.partitions.map(partitionGroup)];
}

function partitionGroup({ isolated, others, leaderSite }: Partition): Group {
  const leader = isolated.hasLeader || leaderSite === undefined ? "" : ` while ${leaderSite} leads`;
  return {
    heading: `Partitioned: ${labelOf(isolated)} is cut off${leader}`,
    showsOldValues: false,
    rows: [
      { label: isolated.name === "follower" ? "that follower" : placeText(isolated), place: isolated },
      { label: others.hasQuorum ? "the majority (leader and followers)" : placeText(others), place: others },
    ],
  };
}

function labelOf(place: Place): string {
  return place.hasLeader && place.name !== "leader" ? `${placeText(place)} (leader)` : placeText(place);
}

function cellOf({ place, mode }: Access): Cell {
  const service = place[mode];
  const { answered, p99Ns } = service;
  const isWatch = mode === "watch";
  if (answered === null)
    return {
      state: "fine",
      lead: NO_VALUE,
      tail: "",
      availability: isWatch ? "no write succeeded" : "no reads",
      age: "",
    };
  const share = `${withMark(service, "answered", formatShare(answered, 1))} ${isWatch ? "delivered" : "served"}`;
  if (answered === 0) {
    const age = isWatch ? ageText(place, mode) : "";
    return { state: "down", lead: isWatch ? "silent" : "unavailable", tail: "", availability: share, age };
  }
  const pauseNs = pauseOf(place, mode);
  return {
    state: pauseNs !== null || answered < 0.99 || isLeftBehind(place) ? "impaired" : "fine",
    lead: percentileText(service, "p50"),
    isLeadMarked: hasMark(service, "p50"),
    tail: p99Ns === null ? "" : percentileText(service, "p99"),
    // The share of requests that an election fails depends on how long the partition lasts. Its length does not.
    availability: pauseNs === null ? share : `pauses for ${withMark(service, "pause", formatRoughDuration(pauseNs))}`,
    age: ageText(place, mode),
  };
}

function ageText(place: Place, mode: AccessMode): string {
  const { staleNs } = place[mode];
  if (staleNs === null) return "";
  if (mode === "linearizable" && staleNs === 0) return "current";
  if (isLeftBehind(place)) return "lags without bound";
  // Without a quorum a member gets no writes, so it is current only for as long as no other member accepts one.
  if (staleNs === 0) return place.hasQuorum ? "no lag seen" : "no write to miss";
  return `up to ${withMark(place[mode], "stale", formatRoughDuration(staleNs))} behind`;
}

/** Gives the count with its reason. Without a lag there is nothing to count. */
function oldValuesSentence({ place: { serializable }, mode }: Access): string {
  if (mode !== "serializable" || serializable.outdated === null || serializable.staleNs === 0) return "";
  if (serializable.outdated === 0)
    return `none of ${formatCount(serializable.successes)} reads happened to hit a changed key`;
  return `${oldValuesText(serializable)} reads hit a changed key and got an old value`;
}

function cellHtml({ state, lead, isLeadMarked, tail, availability, age }: Cell, oldValues: string): Html {
  const median = isLeadMarked ? html`<b class="soft">${lead}</b>` : html`<b>${lead}</b>`;
  const remarks = [availability, age].filter((text) => text !== "");
  const old = oldValues === "" ? null : html`<br>${oldValues}`;
  const p99 = tail === "" ? null : html` <small class="tail">p99 ${tail}</small>`;
  return html`<div class="${state}"><div>${median}${p99}</div><small>${remarks.join(", ")}${old}</small></div>`;
}
