/** Shows what moved in the server between two runs, for the pages of a comparison and of a pair of runs. */
import type { Leadership } from "../../metrics/difference/leadership.ts";
import type { FunctionChange, ProfileDifference } from "../../metrics/difference/profiles.ts";
import type { ServerCost, ServerDifference } from "../../metrics/difference/server.ts";
import { formatBytes, formatChange, formatDuration, formatRate, NO_VALUE, plural } from "../../model/format.ts";
import type { Html } from "../document/html.ts";
import type { Text, TextBlock } from "../document/result.ts";
import { flameFigure, growthText } from "./flame.ts";

const COSTS: Readonly<Record<ServerCost, readonly [label: string, format: (value: number) => string]>> = {
  cpuNs: ["CPU per request", formatDuration],
  leaderCpuNs: ["CPU per request, leader", formatDuration],
  followerCpuNs: ["CPU per request, followers", formatDuration],
  walSyncs: ["WAL syncs per 1,000 requests", perThousand],
  walSyncMeanNs: ["mean WAL sync", formatDuration],
  commits: ["backend commits per 1,000 requests", perThousand],
  commitMeanNs: ["mean backend commit", formatDuration],
  walBytes: ["written to the WAL per request", wholeBytes],
  peerSentBytes: ["sent to peers per request", wholeBytes],
  clientSentBytes: ["sent to clients per request", wholeBytes],
  allocatedBytes: ["allocated per request", wholeBytes],
  gcCpuNs: ["garbage collection, CPU per request", formatDuration],
  gcCycles: ["garbage collections per 1,000 requests", perThousand],
  gcPauseNs: ["garbage collection, pause per request", formatDuration],
};

/** The costs that either server reports, after a warning if the work was unlike. */
export function costBlocks({ a, b, unlike }: ServerDifference): readonly TextBlock[] {
  const row = (label: string, format: (value: number) => string, inA: number | null, inB: number | null): Text[] => [
    label,
    ...[inA, inB].map((value) => (value === null ? NO_VALUE : format(value))),
    inA === null || inB === null ? NO_VALUE : formatChange(inB / inA),
  ];
  const reported = (Object.keys(COSTS) as ServerCost[]).filter((cost) => (a.costs[cost] ?? b.costs[cost]) !== null);
  const rows = [
    ["leader", leaderText(a.leader), leaderText(b.leader), ""],
    row("successful requests", formatRate, a.requestsPerSecond, b.requestsPerSecond),
    ...reported.map((cost) => row(...COSTS[cost], a.costs[cost], b.costs[cost])),
  ];
  const warning: Text = { text: `These rows compare unlike work: ${unlike.join("; ")}.`, style: "warning" };
  return [
    ...(unlike.length === 0 ? [] : [warning]),
    { columns: [{ title: "all members together", kind: "name" }, "A", "B", "change"], rows },
  ];
}

/** The functions that changed, and the flame graph, which needs `FLAME_STYLE`. */
export function profileBlocks({ functions, flame }: ProfileDifference): readonly (TextBlock | Html)[] {
  if (functions.length === 0)
    return ["No function's own CPU time changed by more than the sampling error.", flameFigure(flame)];
  return [
    "The functions whose own CPU time per request changed the most, with the runtime and standard library that they call:",
    { columns: [{ title: "function", kind: "text" }, "A", "B", "change"], rows: functions.map(functionRow) },
    flameFigure(flame),
  ];
}

function functionRow(change: FunctionChange): readonly Text[] {
  const { name, place, caller, aNs, bNs } = change;
  return [
    `${name}${place === "" ? "" : ` (${place})`}${caller === null ? "" : `, under ${caller}`}`,
    formatDuration(aNs),
    formatDuration(bNs),
    { text: growthText(change), style: bNs > aNs ? "bad" : "good" },
  ];
}

function leaderText({ member, site, changes }: Leadership): string {
  if (member === null) return NO_VALUE;
  const leader = site === null ? member : `${member} in ${site}`;
  return changes === 0 ? leader : `mostly ${leader} (${plural(changes, "change")})`;
}

function perThousand(perRequest: number): string {
  return (1000 * perRequest).toLocaleString("en-US", { maximumSignificantDigits: 3 });
}

function wholeBytes(bytes: number): string {
  return formatBytes(Math.round(bytes));
}
