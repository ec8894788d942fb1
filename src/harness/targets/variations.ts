/** The flags that hunts vary on servers that take etcd's flags. */
import type { PlanFlags } from "../model/plan.ts";
import type { ServerVariations } from "./target.ts";

const each = (name: string, values: readonly (string | number | boolean)[]): readonly PlanFlags[] =>
  values.map((value) => ({ [name]: value }));

/** Short timeouts fit several elections into a plan. The long one lets a leader outlast delays of a second. */
const TIMEOUTS = [200, 300, 500, 300, 2000, 300].map((ms) => ({
  "heartbeat-interval": Math.min(ms / 10, 100),
  "election-timeout": ms,
}));

/** One group, because the backend commits at whichever of the two comes first. */
const BATCHES: readonly PlanFlags[] = [
  ...each("backend-batch-interval", ["10s", "10s", "10s"]),
  ...each("backend-batch-limit", [1, 10]),
  ...each("backend-batch-interval", ["1s", "5ms"]),
];

/** The groups of flags that etcd 3.`minor`.`patch` accepts. */
export function variedFlags(minor: number, patch: number): ServerVariations["flags"] {
  const stable = (name: string): string => (minor >= 6 ? name : `experimental-${name}`);
  const since = (patches: Readonly<Record<number, number>>, group: readonly PlanFlags[]): ServerVariations["flags"] =>
    minor >= 6 || patch >= (patches[minor] ?? Infinity) ? [group] : [];
  return [
    TIMEOUTS,
    each("snapshot-count", [1, 2, 10, 50, 500]),
    BATCHES,
    // Saves the 5 s that etcd otherwise requires between two membership changes.
    each("strict-reconfig-check", [false]),
    ...since({ 4: 0, 5: 0 }, each(stable("compaction-batch-limit"), [1, 1, 10, 100, 1000])),
    ...since({ 5: 16 }, each(stable("compaction-sleep-interval"), ["20ms", "10ms", "1ms"])),
    ...since({ 4: 23, 5: 0 }, each(stable("watch-progress-notify-interval"), ["100ms", "1s"])),
    ...since({}, each("snapshot-catchup-entries", [1, 1, 5, 20, 100])),
  ];
}
