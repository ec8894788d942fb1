/** --enable-log-rotation and its JSON, as etcd hands it to its logger's files (lumberjack). */
import { ConfigError } from "./flags.ts";
import type { Values } from "./values.ts";

export interface LogRotation {
  /** A file that would become larger gets another name, and a new one is begun. */
  readonly maxBytes: number;
  /** Null, as the next: older files stay. */
  readonly maxAgeMs: number | null;
  readonly maxBackups: number | null;
  readonly isLocalTime: boolean;
  readonly isCompressed: boolean;
}

interface Rules {
  /** In MiB, days and files; 0: the default of the first, no limit for the others. */
  readonly maxsize: number;
  readonly maxage: number;
  readonly maxbackups: number;
  readonly localtime: boolean;
  readonly compress: boolean;
}

const DEFAULTS: Rules = { maxsize: 100, maxage: 0, maxbackups: 0, localtime: false, compress: false };
const DAY_MS = 24 * 3_600_000;

/** Null: nobody asks for it. */
export function logRotation(values: Values, outputs: readonly string[]): LogRotation | null {
  if (!values.bool("enable-log-rotation", false)) return null;
  if (outputs.every((output) => output === "stderr" || output === "stdout"))
    throw new ConfigError("--enable-log-rotation needs a file among --log-outputs");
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
    throw wrong(`${JSON.stringify(text)} is no JSON`);
  }
  if (typeof rules !== "object" || rules === null) throw wrong("an object is wanted");
  // Go matches keys without regard to case, and etcd overrides `filename`.
  const lowered = Object.entries(rules).map(([name, value]) => [name.toLowerCase(), value] as const);
  const entries = lowered.filter(([name]) => name !== "filename");
  for (const [name, value] of entries) {
    const usual = DEFAULTS[name as keyof Rules];
    if (usual === undefined) throw wrong(`"${name}" is none of ${Object.keys(DEFAULTS).join(", ")}`);
    const isNatural = Number.isSafeInteger(value) && (value as number) >= 0;
    if (typeof value !== typeof usual || (typeof usual === "number" && !isNatural))
      throw wrong(`"${name}" is to be ${typeof usual === "number" ? "a whole number" : "true or false"}`);
  }
  return Object.fromEntries(entries);
}
