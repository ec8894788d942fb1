/** Parses --enable-log-rotation and --log-rotation-config-json, which uses the format of etcd's logger (lumberjack). */
import { ConfigError } from "./flags.ts";
import type { Values } from "./values.ts";

export interface LogRotation {
  /** A log file is rotated before it would exceed this size. */
  readonly maxBytes: number;
  /** Maximum age of rotated files, or null for no limit. `maxBackups` likewise limits their number. */
  readonly maxAgeMs: number | null;
  readonly maxBackups: number | null;
  readonly isLocalTime: boolean;
  readonly isCompressed: boolean;
}

interface Rules {
  /** `maxsize` is in MiB (0 means the default), `maxage` in days and `maxbackups` in files (0 means no limit). */
  readonly maxsize: number;
  readonly maxage: number;
  readonly maxbackups: number;
  readonly localtime: boolean;
  readonly compress: boolean;
}

const DEFAULTS: Rules = { maxsize: 100, maxage: 0, maxbackups: 0, localtime: false, compress: false };
const DAY_MS = 24 * 3_600_000;

/** Returns null unless rotation is enabled. Throws `ConfigError`. */
export function logRotation(values: Values, outputs: readonly string[]): LogRotation | null {
  if (!values.bool("enable-log-rotation", false)) return null;
  if (outputs.every((output) => output === "stderr" || output === "stdout"))
    throw new ConfigError("--enable-log-rotation requires a file in --log-outputs");
  const rules = { ...DEFAULTS, ...parse(values.text("log-rotation-config-json", "{}")) };
  return {
    maxBytes: (rules.maxsize || DEFAULTS.maxsize) * 1024 ** 2,
    maxAgeMs: rules.maxage * DAY_MS || null,
    maxBackups: rules.maxbackups || null,
    isLocalTime: rules.localtime,
    isCompressed: rules.compress,
  };
}

function parse(text: string): Partial<Rules> {
  const wrong = (why: string): ConfigError => new ConfigError(`--log-rotation-config-json: ${why}`);
  let rules: unknown;
  try {
    rules = JSON.parse(text);
  } catch {
    throw wrong(`${JSON.stringify(text)} is not valid JSON`);
  }
  if (typeof rules !== "object" || rules === null) throw wrong("expected an object");
  // Go matches keys without regard to case, and etcd overrides `filename`.
  const lowered = Object.entries(rules).map(([name, value]) => [name.toLowerCase(), value] as const);
  const entries = lowered.filter(([name]) => name !== "filename");
  for (const [name, value] of entries) {
    const fallback = DEFAULTS[name as keyof Rules];
    if (fallback === undefined) throw wrong(`"${name}" must be one of ${Object.keys(DEFAULTS).join(", ")}`);
    const isNatural = Number.isSafeInteger(value) && (value as number) >= 0;
    if (typeof value !== typeof fallback || (typeof fallback === "number" && !isNatural))
      throw wrong(`"${name}" must be ${typeof fallback === "number" ? "a non-negative integer" : "true or false"}`);
  }
  return Object.fromEntries(entries);
}
