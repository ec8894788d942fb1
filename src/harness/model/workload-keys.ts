/**
 * Where a `Plan` holds a workload's settings. A plugin may have given its workload a name that later became a key of
 * plans. Files and plugins still have the settings under that name, but a `Plan` holds them under another, so that the
 * harness never takes them for the built-in key's value.
 */

const PREFIX = "workload:";

/**
 * The keys that plans have gained since plugins exist, and that are valid names of a workload. Each has a test for its
 * own value in plan.json, which `report` and `pack` read without loading a plugin.
 */
const LATER_KEYS: ReadonlyMap<string, (stored: unknown) => boolean> = new Map([
  ["apps", Array.isArray],
  ["costs", (stored: unknown) => ["versions", "leaseKeys"].every((key) => key in Object(stored))],
  ["epochs", (stored: unknown) => ["everyMs", "keepMegabytes"].every((key) => key in Object(stored))],
  ["topology", (stored: unknown) => ["sites", "rttMs"].every((key) => key in Object(stored))],
]);

/** The key of a `Plan` that holds the settings of the workload `name`. */
export function workloadKey(name: string): string {
  return LATER_KEYS.has(name) ? PREFIX + name : name;
}

/** Moves the settings of the workloads `names` to their keys. */
export function withWorkloadKeys<Fields extends object>(plan: Fields, names: readonly string[]): Fields {
  return renamed(plan, (key) => (names.includes(key) ? workloadKey(key) : key));
}

/** Like `withWorkloadKeys`, for the content of a plan.json whose workloads are unknown. */
export function withStoredWorkloadKeys<Fields extends object>(stored: Fields): Fields {
  // A workload's settings are a map, or null if it is off.
  const isWorkload = (key: string, value: unknown): boolean =>
    typeof value === "object" && LATER_KEYS.get(key)?.(value) === false;
  return renamed(stored, (key, value) => (isWorkload(key, value) ? workloadKey(key) : key));
}

/** The plan as files and plugins have it, with each workload's settings under its name. */
export function withWorkloadNames<Fields extends object>(plan: Fields): Fields {
  return renamed(plan, (key) => (key.startsWith(PREFIX) ? key.slice(PREFIX.length) : key));
}

/** A renamed entry replaces one that had its new key. Returns `fields` itself if no key changes. */
function renamed<Fields extends object>(fields: Fields, rename: (key: string, value: unknown) => string): Fields {
  const entries = Object.entries(fields);
  const kept = entries.filter(([key, value]) => rename(key, value) === key);
  if (kept.length === entries.length) return fields;
  const moved = entries.filter((entry) => !kept.includes(entry)).map(([key, value]) => [rename(key, value), value]);
  return Object.fromEntries([...kept, ...moved]);
}
