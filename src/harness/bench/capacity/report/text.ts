/** The wording of a capacity search, which its evidence, progress lines and result share. */
import type { Capacity, Cell, RateStep } from "../../../model/capacity.ts";
import { formatCount, formatRate, NO_VALUE } from "../../../model/format.ts";
import { latencyText } from "../../../report/text/indicative.ts";

/** What limited a search, if not the store. */
export const LIMITS = {
  generator: "the load generator was the limit",
  proxy: "faultline's proxy was the limit",
  host: "the busy host was the limit",
  "max-rate": "the highest rate allowed",
} as const;

export function isGridded({ cell }: Pick<Capacity, "cell">): boolean {
  return Object.keys(cell).length > 0;
}

/** "value-bytes 1,024, clients 10". */
export function cellText(cell: Cell): string {
  return Object.entries(cell)
    .map(([name, value]) => `${name} ${valueText(name, value)}`)
    .join(", ");
}

export function valueText(parameter: string, value: Cell[string]): string {
  if (typeof value === "string") return value;
  return parameter === "read-share" ? `${value} %` : formatCount(value);
}

/** The target, and the cell if there is a grid. */
export function searchName({ target, cell }: Pick<Capacity, "target" | "cell">): string {
  return isGridded({ cell }) ? `${target}, ${cellText(cell)}` : target;
}

/** Whether the store may sustain more than the bracket says, because something else ended the search. */
export function isLowerBound({ limitedBy, hasFailed }: Capacity): boolean {
  return limitedBy !== "server" && !hasFailed;
}

/** The capacity in a few characters: "8,000/s", "≥ 8,000/s". A store that failed a check has none. */
export function rateText(capacity: Capacity): string {
  const { rate, missedAt, limitedBy, hasFailed } = capacity;
  if (hasFailed) return "FAIL";
  if (rate !== null) return `${isLowerBound(capacity) ? "≥ " : ""}${formatRate(rate)}`;
  return missedAt !== null && limitedBy === "server" ? `< ${formatRate(missedAt)}` : NO_VALUE;
}

/** The capacity with its bracket: "8,000/s (missed at 8,350/s)". The search must have found a rate. */
export function capacityText({ rate, missedAt, limitedBy }: Capacity): string {
  const held = formatRate(rate ?? 0);
  if (limitedBy === "server") return `${held} (missed at ${formatRate(missedAt ?? 0)})`;
  if (limitedBy === null) return `at least ${held}`;
  return `at least ${held} (${LIMITS[limitedBy]}${missedAt === null ? "" : ` at ${formatRate(missedAt)}`})`;
}

/** The headline if every search has passed. */
export function passText(searches: readonly Capacity[]): string {
  const targets = [...new Set(searches.map(({ target }) => target))].map((target) => {
    const own = searches.filter((one) => one.target === target).sort((a, b) => Number(a.rate) - Number(b.rate));
    const [lowest, highest] = [own[0], own.at(-1)] as [Capacity, Capacity];
    if (own.length === 1) return `${target} sustains ${capacityText(lowest)}`;
    return `${target} sustains ${rateText(lowest)} to ${rateText(highest)} in ${own.length} cells`;
  });
  return targets.join("; ");
}

export function stepText({ verdict, limiter, reasons, latency }: RateStep): string {
  if (verdict === "held") return `held${latency.p99Ns === null ? "" : `, p99 ${latencyText(latency, "p99")}`}`;
  return `${verdict}: ${reasons[0]}${limiter === null || limiter === "server" ? "" : `; ${LIMITS[limiter]}`}`;
}

export function bottleneckText({ bottleneck }: Capacity): string {
  return bottleneck === null ? NO_VALUE : (bottleneck.likely ?? "unclear");
}

/** The result of the consistency checks just beyond the limit, or of the step that failed: "PASS at 9,930/s". */
export function beyondText({ steps, beyond }: Capacity): string {
  const step = steps.find(({ checks }) => checks === "FAIL") ?? steps[beyond ?? -1];
  return step === undefined ? NO_VALUE : `${step.checks} at ${formatRate(step.rate)}`;
}
