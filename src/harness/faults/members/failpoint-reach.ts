/**
 * Tells which points of a defragmentation a member reaches. The member itself is asked, because builds with and without
 * the gate NonBlockingDefrag report the same version, and a flag, a variable or `AllBeta` may have set that gate.
 */
import { Exposition } from "../../../base/exposition.ts";
import { nodeClock } from "../../../env/node/clock.ts";
import { pollUntil } from "../../../env/poll.ts";
import type { ClusterBuilds } from "../../cluster/cluster.ts";
import type { FaultContext } from "../fault.ts";
import { DEFRAG_GATE, FAILPOINTS, type PointName } from "./failpoints.ts";
import { requireMembers } from "./lost.ts";

const GATE_METRIC = "etcd_server_feature_enabled";
const REQUEST_TIMEOUT_MS = 2000;
/** Another fault may have paused the member, or may keep it down. */
const RESPONSE_TIMEOUT_MS = 30_000;
const POLL_INTERVAL_MS = 100;

/** The state of the gate on a running member. With "no-gate", its build has only the blocking defragmentation. */
type DefragGate = "on" | "off" | "no-gate";

/** The state of the gate in a member's /metrics. */
function defragGateIn(metrics: string): DefragGate {
  const [series] = new Exposition(metrics, [GATE_METRIC]).series(GATE_METRIC, { name: DEFRAG_GATE });
  if (series === undefined) return "no-gate";
  return series.value === 0 ? "off" : "on";
}

/** Why a member with the gate in this state never reaches the point, or null if it does. */
export function whyUnreachable(point: PointName, gate: DefragGate): string | null {
  const needed = FAILPOINTS[point].defragGate;
  if (needed === undefined || needed === (gate === "on" ? "on" : "off")) return null;
  if (gate === "no-gate")
    return `${point} needs non-blocking defragmentation, which this build lacks: etcd has it from 3.8 on`;
  return `${point} needs the feature gate ${DEFRAG_GATE} ${needed}, but it is ${gate}: add ${DEFRAG_GATE}=${needed === "on"} to flags.feature-gates`;
}

/** False if every build is known to lack the gate. */
export function mayHaveDefragGate({ initial, others }: ClusterBuilds): boolean {
  return [initial, ...others.values()].some(({ capabilities }) => capabilities.includes("defrag-gate"));
}

/** One of `points` that the member reaches. Rejects with the reason if there is none, or the member does not tell. */
export async function choosePoint(
  points: readonly PointName[],
  member: string,
  context: Pick<FaultContext, "cluster" | "prng" | "interrupted">,
): Promise<PointName> {
  const isGated = points.some((point) => FAILPOINTS[point].defragGate !== undefined);
  const gate = isGated ? await defragGateOf(member, context) : "no-gate";
  const reached = points.filter((point) => whyUnreachable(point, gate) === null);
  const [first, ...others] = reached;
  if (first === undefined) throw new Error(`on ${member}, ${whyUnreachable(points[0] as PointName, gate)}`);
  return others.length === 0 ? first : context.prng.pick(reached);
}

async function defragGateOf(
  member: string,
  { cluster, interrupted }: Pick<FaultContext, "cluster" | "interrupted">,
): Promise<DefragGate> {
  if (!mayHaveDefragGate(cluster.builds)) return "no-gate";
  const read = async (): Promise<DefragGate | null> => {
    requireMembers(cluster, [member]);
    const response = await cluster.httpGet(member, "/metrics", REQUEST_TIMEOUT_MS, interrupted);
    return response?.status === 200 ? defragGateIn(response.body.toString("latin1")) : null;
  };
  const polling = { intervalMs: POLL_INTERVAL_MS, timeoutMs: RESPONSE_TIMEOUT_MS, signal: interrupted };
  const gate = await pollUntil(read, { clock: nodeClock, ...polling });
  if (gate === null) throw new Error(`${member} does not serve /metrics, which tell whether ${DEFRAG_GATE} is on`);
  return gate;
}
