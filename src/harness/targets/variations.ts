/** The flags that hunts vary on servers that take etcd's flags. */
import type { PlanFlags } from "../model/plan.ts";
import type { ServerVariations } from "./target.ts";

const each = (name: string, values: readonly (string | number)[]): readonly PlanFlags[] =>
  values.map((value) => ({ [name]: value }));

/** No election timeout exceeds the default, from which the liveness check derives its deadlines. */
const SINCE_3_4: ServerVariations["flags"] = [
  [
    { "heartbeat-interval": 30, "election-timeout": 300 },
    { "heartbeat-interval": 100, "election-timeout": 500 },
  ],
  each("snapshot-count", [50, 100, 1000]),
  each("backend-batch-interval", ["5ms", "500ms"]),
  each("backend-batch-limit", [10, 1000]),
];

const SINCE_3_6: ServerVariations["flags"] = [
  each("snapshot-catchup-entries", [10, 100]),
  each("compaction-batch-limit", [10, 100]),
  each("watch-progress-notify-interval", ["100ms"]),
];

/** The groups of flags that etcd 3.`minor` accepts. */
export function variedFlags(minor: number): ServerVariations["flags"] {
  return minor >= 6 ? [...SINCE_3_4, ...SINCE_3_6] : SINCE_3_4;
}
