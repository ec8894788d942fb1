/**
 * Formats numbers for findings, messages, reports and the terminal. The pages' scripts bundle this file, so it must not
 * depend on Node.
 */
import type { FaultMetric } from "./events.ts";
import type { Metric } from "./metric.ts";

/** Shown in place of a value that is missing or has too few samples. */
export const NO_VALUE = "–";

/** From this share of a unit on, three digits of the next smaller unit would round to 1,000. */
const ROUNDS_TO_ONE = 0.9995;

/** A duration: "312 µs", "4.21 ms", "1.25 s"; a dash for null. */
export function formatDuration(ns: number | null): string {
  if (ns === null) return NO_VALUE;
  const units: readonly (readonly [number, string])[] = [
    [1e9, "s"],
    [1e6, "ms"],
    [1e3, "µs"],
  ];
  for (const [size, unit] of units) if (ns >= size * ROUNDS_TO_ONE) return `${significant(ns / size)} ${unit}`;
  return `${Math.round(ns)} ns`;
}

/** A duration within a finding's sentence, with two or three significant digits: "3.1 s", "41 ms", "0.2 ms". */
export function formatRoughDuration(ns: number): string {
  if (ns >= 1e9) return `${(ns / 1e9).toFixed(1)} s`;
  return ns >= 1e7 ? `${Math.round(ns / 1e6)} ms` : `${(ns / 1e6).toFixed(ns >= 1e5 ? 1 : 3)} ms`;
}

/** A time since the start of the run: "14.203 s". */
export function formatTimestamp(ns: number): string {
  return `${(ns / 1e9).toFixed(3)} s`;
}

/** A rate: "12,345/s". */
export function formatRate(perSecond: number): string {
  return `${formatCount(perSecond < 100 ? Number(perSecond.toFixed(1)) : Math.round(perSecond))}/s`;
}

export function formatCount(value: number): string {
  return value.toLocaleString("en-US");
}

/** A count with its noun: "1 read", "3,000 reads". */
export function plural(count: number, one: string, many = `${one}s`): string {
  return `${formatCount(count)} ${count === 1 ? one : many}`;
}

/** A count for each member: "n1 64, n2 0". A negative count means that the member reported none. */
export function formatCounts(counts: Readonly<Record<string, number>>): string {
  const all = Object.entries(counts).map(
    ([name, value]) => `${name} ${value < 0 ? "not reported" : formatCount(value)}`,
  );
  return all.join(", ");
}

/** A size in decimal units: "312 bytes", "48.0 KB", "1.25 MB". */
export function formatBytes(bytes: number): string {
  if (bytes < 1e3) return `${bytes} bytes`;
  return bytes < 1e6 * ROUNDS_TO_ONE ? `${significant(bytes / 1e3)} KB` : `${significant(bytes / 1e6)} MB`;
}

export function formatFaultMetric({ value, unit }: FaultMetric): string {
  if (unit === "ns") return formatDuration(value);
  return unit === "bytes" ? formatBytes(value) : formatCount(value);
}

export function formatMicros(micros: number | null): string {
  return micros === null ? NO_VALUE : `${significant(micros)} µs`;
}

export function formatShare(part: number, whole: number): string {
  if (whole === 0) return NO_VALUE;
  const percent = (100 * part) / whole;
  if (percent === 0 || percent === 100) return `${percent} %`;
  return `${percentDigits(percent, percent < 0.01 ? "0" : significant(percent))} %`;
}

/** A share as a percentage: "12.5 %". By default, it has up to three significant digits. */
export function formatPercent(share: number, decimals?: number): string {
  // Without the last digits, a sum of shares that misses 1 only by rounding errors is 100 %.
  const percent = Number((100 * share).toPrecision(12));
  const rounded = decimals === undefined ? String(Number(percent.toPrecision(3))) : percent.toFixed(decimals);
  return `${percentDigits(percent, rounded)} %`;
}

/**
 * The `rounded` digits of a percentage, unless they would wrongly claim none or all. It then gets the decimals that
 * tell it apart, as in "99.96", or a bound, as in ">99.99".
 */
export function percentDigits(percent: number, rounded: string): string {
  const claim = Number(rounded);
  if ((claim !== 0 && claim !== 100) || claim === percent) return rounded;
  if (Math.abs(percent - claim) < 0.01 - 1e-9) return percent < claim ? `>${claim - 0.01}` : `<${claim + 0.01}`;
  return Number(percent.toFixed(1)) === claim ? percent.toFixed(2) : percent.toFixed(1);
}

/** A metric's value in its unit. */
export function formatMetric({ value, unit }: Pick<Metric, "value" | "unit">): string {
  switch (unit) {
    case "ns":
      return formatDuration(value);
    case "share":
      return formatPercent(value);
    case "per-second":
      return formatRate(value);
    case "bytes":
      return formatBytes(value);
    case "count":
      return formatCount(value);
    case "bytes-per-hour":
      return formatSlope(Math.round(value), formatBytes);
    case "count-per-hour":
      return formatSlope(Number(value.toFixed(1)), formatCount);
    case "ns-per-hour":
      return formatSlope(Math.round(value), formatDuration);
  }
}

/** A change per hour: "+12.5 MB/h", "-3/h". */
function formatSlope(perHour: number, formatSize: (size: number) => string): string {
  return perHour === 0 ? "0/h" : `${perHour < 0 ? "-" : "+"}${formatSize(Math.abs(perHour))}/h`;
}

/** The ends of a confidence interval: "-1.20 MB/h to +4.00 MB/h". */
export function formatInterval({ low, high }: NonNullable<Metric["interval"]>, unit: Metric["unit"]): string {
  return `${formatMetric({ value: low, unit })} to ${formatMetric({ value: high, unit })}`;
}

/**
 * A ratio as a change: "+12 %", "-76 %", "3.40 times". A dash if either value was zero. By default, a percentage has a
 * decimal only below 10.
 */
export function formatChange(ratio: number, decimals?: number): string {
  if (!Number.isFinite(ratio) || ratio <= 0) return NO_VALUE;
  if (ratio >= 2) return `${significant(ratio)} times`;
  // "-100 %" would claim that nothing is left.
  if (ratio < 0.01) return `-${Math.min(99.9, 100 * (1 - ratio)).toFixed(1)} %`;
  const percent = 100 * (ratio - 1);
  const size = Math.abs(percent).toFixed(decimals ?? (Math.abs(percent) < 9.95 ? 1 : 0));
  // A ratio that is computed through logarithms misses 1 by rounding errors.
  if (Math.abs(percent) < 1e-9) return "0 %";
  // A bound cannot follow a sign, and no measurement shows the direction of so small a change.
  if (Math.abs(percent) < 0.01 - 1e-9) return "~0 %";
  return `${percent < 0 ? "-" : "+"}${percentDigits(Math.min(Math.abs(percent), 99.99), size)} %`;
}

/** Whether a ratio exceeds 10% in either direction. Smaller changes are within the noise of single runs. */
export function isLarge(ratio: number): boolean {
  return Math.abs(Math.log(ratio)) > Math.log(1.1);
}

/** Whether a large change is better or worse; empty for a small one. */
export function changeKind(ratio: number, better: Metric["better"]): "worse" | "better" | "" {
  if (!isLarge(ratio)) return "";
  return ratio > 1 === (better === "lower") ? "worse" : "better";
}

/** A clause as the start of a sentence. */
export function capitalize(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}

/** Shortens a text of unbounded length, such as a key or a store's error, to `max` characters and an ellipsis. */
export function clip(text: string, max: number): string {
  return text.length > max ? `${text.slice(0, max)}…` : text;
}

export function significant(value: number): string {
  if (value >= 100) return formatCount(Math.round(value));
  return value >= 10 ? value.toFixed(1) : value.toFixed(2);
}

/**
 * Makes a text that anyone may have written, such as a commit's subject, safe to show within a line: it cannot begin
 * another line, control the terminal, or reorder what is displayed.
 */
export function plainLine(text: string): string {
  return text.replaceAll(/[\p{Cc}\p{Zl}\p{Zp}\p{Bidi_Control}]/gu, " ");
}
