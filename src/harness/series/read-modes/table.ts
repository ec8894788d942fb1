import { formatCount, formatDuration, formatMicros, formatShare, WITHHELD } from "../../report/format.ts";
import type { ModeFigures } from "./metrics.ts";
import { type Place, READ_MODES } from "./options.ts";

/** A part of the table, of the cluster as it should be or with its leader cut off. */
export interface TablePart {
  readonly title: string;
  readonly columns: readonly string[];
  readonly rows: readonly (readonly string[])[];
}

/** Above each pair of figures. */
export const PAIRS = "serializable / linearizable";

/** Both read modes side by side, the targets below each other. */
export function tableOf(figures: readonly ModeFigures[]): readonly TablePart[] {
  const healthy = partOf(figures, false, ["reads/s at most", "CPU a read"], ([first, second]) => [
    pair(most(first), most(second)),
    pair(formatMicros(first.cpuMicros), formatMicros(second.cpuMicros)),
  ]);
  const cut = partOf(figures, true, ["answered"], ([first, second]) => [pair(answered(first), answered(second))]);
  return [
    { title: "All members in contact", ...healthy },
    { title: "The leader cut off from its peers", ...cut },
  ].filter(({ rows }) => rows.length > 0);
}

type Pair = readonly [ModeFigures, ModeFigures];

function partOf(
  figures: readonly ModeFigures[],
  cut: boolean,
  own: readonly string[],
  cells: (modes: Pair) => readonly string[],
): Omit<TablePart, "title"> {
  const pairs = pairsOf(figures.filter((one) => one.cut === cut));
  return {
    columns: ["members", "apart", "asked", "store", ...own, "p50", "p99", "stale up to"],
    rows: pairs.map((modes) => {
      const [first, second] = modes;
      return [
        String(first.members),
        `${first.delayMs} ms`,
        askedText(first),
        first.target,
        ...cells(modes),
        pair(formatDuration(first.p50Ns), formatDuration(second.p50Ns)),
        pair(formatDuration(first.p99Ns), formatDuration(second.p99Ns)),
        first.staleNs === 0 ? "never" : formatDuration(first.staleNs),
      ];
    }),
  };
}

/** In the order in which people compare: the same place in each target. */
function pairsOf(figures: readonly ModeFigures[]): readonly Pair[] {
  const keyOf = ({ members, delayMs, asked }: Place): string => `${members} ${delayMs} ${asked}`;
  const places = new Set(figures.map(keyOf));
  return [...places].flatMap((place) => {
    const here = figures.filter((one) => keyOf(one) === place);
    return [...new Set(here.map(({ target }) => target))].map((target) => {
      const [first, second] = READ_MODES.map((mode) => here.find((one) => one.target === target && one.mode === mode));
      return [first, second] as Pair;
    });
  });
}

export function askedText({ members, asked, cut }: Place): string {
  if (members === 1) return "the member";
  if (cut) return asked === "leader" ? "who is cut off" : "the others";
  return asked === "leader" ? "leader" : "followers";
}

function most({ mostPerSecond, driverWasLimit }: ModeFigures): string {
  return mostPerSecond === null ? WITHHELD : `${driverWasLimit ? "≥ " : ""}${formatCount(Math.round(mostPerSecond))}`;
}

function answered({ answered: share }: ModeFigures): string {
  return share === null ? WITHHELD : formatShare(share, 1);
}

function pair(first: string, second: string): string {
  return `${first} / ${second}`;
}
