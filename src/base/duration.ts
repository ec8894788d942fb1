/** Parses the durations in flags and plans. */

/** A time with its unit, such as "500ms", "1.5s" or "1m30s". */
export type Duration = "0" | `${LargerParts}${number}${Unit}`;
type LargerParts = "" | `${number}${"h" | "m" | "s"}` | `${number}h${number}m`;
type Unit = "ns" | "us" | "µs" | "μs" | "ms" | "s" | "m" | "h";

const UNIT_MS: Readonly<Record<Unit, number>> = {
  ns: 1e-6,
  us: 1e-3,
  µs: 1e-3,
  μs: 1e-3,
  ms: 1,
  s: 1000,
  m: 60_000,
  h: 3_600_000,
};
const PART = /\s*(\d+(?:\.\d*)?|\.\d+)\s*(ns|us|µs|μs|ms|s|m|h)\s*/y;
const BARE_NUMBER = /^\s*(?:\d+(?:\.\d*)?|\.\d+)\s*$/;

/**
 * Parses a Go-style duration ("1m30s", "500ms", "1.5h", "0"; spaces are allowed, as in "5 s") into milliseconds.
 * Returns null if it is invalid; `durationError` then gives the message.
 */
export function parseDurationMs(text: string): number | null {
  if (text.trim() === "0") return 0;
  let ms = 0;
  let end = 0;
  while (end < text.length) {
    PART.lastIndex = end;
    const part = PART.exec(text);
    if (part === null) return null;
    ms += Number(part[1]) * UNIT_MS[part[2] as Unit];
    end = PART.lastIndex;
  }
  return end > 0 && Number.isFinite(ms) ? ms : null;
}

/** The error message for an invalid duration, with a hint on how to fix it. */
export function durationError(text: string): string {
  const shown = text.length > 40 ? `${text.slice(0, 40)}...` : text.trim();
  const advice = BARE_NUMBER.test(text) ? `add the unit, ${shown}s or ${shown}ms` : "write 500ms, 1.5s or 1m30s";
  return `"${shown}" is not a duration: ${advice}`;
}
