/** The server's JSON log. */
import type { Clock } from "../env/clock.ts";
import type { LoggedEvent } from "./events.ts";

/** The zerolog levels that Shopify's server accepts in LOG_LEVEL, least severe first. */
const LEVELS = ["trace", "debug", "info", "warn", "error", "fatal", "panic", "disabled"] as const;
type Level = (typeof LEVELS)[number];

/** Prints one JSON line to stdout for each message at or above the configured level. */
export class Log {
  readonly #clock: Clock;
  readonly #minLevel: number;

  /**
   * `level` is the value of LOG_LEVEL. If it is unset or unknown, everything is printed; an unknown one is also logged.
   */
  constructor(clock: Clock, level: string | undefined) {
    this.#clock = clock;
    this.#minLevel = Math.max(0, LEVELS.indexOf((level ?? "trace") as Level));
    if (level !== undefined && !LEVELS.includes(level as Level))
      this.line("error", `unknown LOG_LEVEL value: "${level}"`);
  }

  line(level: Level, message: string, details: object = {}): void {
    if (LEVELS.indexOf(level) < this.#minLevel) return;
    const time = new Date(this.#clock.wallMs()).toISOString();
    console.log(JSON.stringify({ level, time, message, ...details }));
  }

  event({ seq: _seq, atMs: _atMs, kind, ...details }: LoggedEvent): void {
    this.line(kind.endsWith("failed") ? "error" : "info", kind, details);
  }
}
