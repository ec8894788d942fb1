/** The scenarios of the differential test, fitted to what both builds offer. */
import { Prng } from "../../../../base/prng.ts";
import { Auth, Cluster, Election, KV, Lease, Lock, Maintenance } from "../../../../proto/gen/rpc.ts";
import type { ApiRow } from "../../../model/api-rows.ts";
import { offers } from "../../../model/store-traits.ts";
import type { Build } from "../build.ts";
import { get, isCallOf, type Scenario, type Step } from "../step.ts";
import { authSteps } from "./auth.ts";
import { coordinationSteps } from "./coordination.ts";
import { ALLOWED_ORIGIN, gatewaySteps, v2Steps } from "./http.ts";
import { keySteps, kubernetesSteps, largeValueSteps, manyKeySteps } from "./keys.ts";
import {
  alarmSteps,
  clusterSteps,
  limitSteps,
  memberSteps,
  notificationSteps,
  QUOTA_BYTES,
  REQUEST_MAX_BYTES,
  TXN_MAX_OPERATIONS,
  timerSteps,
} from "./operations.ts";
import { outageSteps } from "./outage.ts";
import { flagSteps, QUICK_ELECTIONS, TUNING_FLAGS, tuningSteps } from "./settings.ts";
import { streamSteps } from "./streams.ts";

type Offer = Pick<Build, "isEtcd" | "goEtcdVersion" | "capabilities" | "traits">;

interface Kind extends Omit<Scenario, "steps"> {
  readonly steps: (prng: Prng) => readonly Step[];
  readonly isOfferedBy: (build: Offer) => boolean;
  /** It is played before the others, so that the lanes end together. */
  readonly isLong?: true;
}

const hasApi = (build: Offer): boolean => offers(build, ["etcd-api"]);
const isEtcd = (build: Offer): boolean => build.isEtcd;
const isEtcdSince36 = (build: Offer): boolean => build.isEtcd && !/^3\.[45]\./.test(build.goEtcdVersion ?? "");
const hasV2 = (build: Offer): boolean => build.isEtcd && /^3\.[45]\.|^$/.test(build.goEtcdVersion ?? "");

/** Add new ones at the end, because the position decides which requests a seed draws. */
const KINDS: readonly Kind[] = [
  {
    name: "cluster",
    steps: clusterSteps,
    isOfferedBy: isEtcd,
    members: 3,
    // The strict check depends on how long the members have been connected.
    flags: { "snapshot-count": 50, "strict-reconfig-check": false },
  },
  { name: "keys", steps: keySteps, isOfferedBy: hasApi },
  { name: "many-keys", steps: manyKeySteps, isOfferedBy: hasApi },
  { name: "auth", steps: authSteps, isOfferedBy: (build) => offers(build, ["etcd-api", "auth.login"]) },
  { name: "snapshots", steps: keySteps, isOfferedBy: isEtcd, flags: { "snapshot-count": 40, metrics: "extensive" } },
  { name: "timers", steps: timerSteps, isOfferedBy: isEtcd, flags: { "auto-compaction-retention": "1s" } },
  { name: "members", steps: memberSteps, isOfferedBy: isEtcd, flags: { "snapshot-count": 1 } },
  { name: "gateway", steps: gatewaySteps, isOfferedBy: isEtcd, flags: { cors: ALLOWED_ORIGIN } },
  { name: "v2", steps: v2Steps, isOfferedBy: hasV2, flags: { "enable-v2": true } },
  {
    name: "alarms",
    steps: alarmSteps,
    isOfferedBy: isEtcd,
    flags: { "quota-backend-bytes": QUOTA_BYTES, "max-request-bytes": 2 * QUOTA_BYTES },
  },
  { name: "large-values", steps: largeValueSteps, isOfferedBy: hasApi },
  { name: "coordination", steps: coordinationSteps, isOfferedBy: hasApi },
  {
    name: "limits",
    steps: limitSteps,
    isOfferedBy: isEtcd,
    flags: { "max-request-bytes": REQUEST_MAX_BYTES, "max-txn-ops": TXN_MAX_OPERATIONS },
  },
  {
    name: "notifications",
    steps: notificationSteps,
    isOfferedBy: isEtcdSince36,
    flags: { "watch-progress-notify-interval": "200ms", "log-level": "debug" },
  },
  { name: "kubernetes", steps: kubernetesSteps, isOfferedBy: () => true },
  { name: "outage", steps: outageSteps, isOfferedBy: isEtcd, isLong: true, members: 3 },
  { name: "streams", steps: streamSteps, isOfferedBy: isEtcd, isLong: true },
  { name: "flags", steps: flagSteps, isOfferedBy: isEtcd, isLong: true, flags: { "snapshot-count": 5 } },
  { name: "tuning", steps: tuningSteps, isOfferedBy: isEtcdSince36, flags: TUNING_FLAGS },
];

/** The calls that are not sent if a target lacks the row. Any other request is dropped if it is unimplemented. */
const CALLS_OF_ROW: Partial<Record<ApiRow, readonly { readonly path: string }[]>> = {
  "range.stream": [KV.RangeStream],
  "lease.time-to-live": [Lease.LeaseTimeToLive],
  "lease.keep-alive": [Lease.LeaseKeepAlive],
  "lease.revoke": [Lease.LeaseRevoke],
  "lease.list": [Lease.LeaseLeases],
  "lock.unlock": Object.values(Lock),
  "election.campaign": Object.values(Election),
  "maintenance.status": [Maintenance.Status],
  "maintenance.alarm": [Maintenance.Alarm],
  "maintenance.defragment": [Maintenance.Defragment],
  "maintenance.hash": [Maintenance.Hash],
  "maintenance.hash-kv": [Maintenance.HashKV],
  "maintenance.snapshot": [Maintenance.Snapshot],
  "maintenance.move-leader": [Maintenance.MoveLeader],
  "maintenance.downgrade": [Maintenance.Downgrade],
  "member.list": [Cluster.MemberList],
  "member.unknown": [Cluster.MemberRemove, Cluster.MemberPromote],
  "auth.status": [Auth.AuthStatus],
};

/** A scenario's steps depend only on the seed, and not on which others are played. */
export function scenariosFor(
  builds: readonly Offer[],
  seed: number,
  only?: readonly string[],
): { readonly offered: readonly Scenario[]; readonly unoffered: readonly string[] } {
  const seeds = new Prng(seed);
  const offered: Scenario[] = [];
  const unoffered: string[] = [];
  for (const kind of KINDS) {
    const prng = seeds.fork();
    if (only?.includes(kind.name) === false) continue;
    if (!builds.every(kind.isOfferedBy)) unoffered.push(kind.name);
    else if (kind.isLong) offered.unshift(fitted(kind, prng, builds));
    else offered.push(fitted(kind, prng, builds));
  }
  return { offered, unoffered };
}

function fitted({ name, steps: draw, members = 1, flags }: Kind, prng: Prng, builds: readonly Offer[]): Scenario {
  const lacking = builds.flatMap(({ traits }) => traits.lacks ?? []).flatMap((row) => CALLS_OF_ROW[row] ?? []);
  // A failed launch is reported under the first step.
  const steps: readonly Step[] = [{ kind: "start" }, ...draw(prng).filter((step) => !isCallOf(step, ...lacking))];
  if (!builds.every(isEtcd))
    return { name, steps: steps.filter((step) => step.kind !== "http" && !("isGateway" in step)) };
  const keepsFewEntries = members > 1 && builds.every(({ capabilities }) => capabilities.includes("catch-up-entries"));
  const common = {
    "bcrypt-cost": 4,
    ...(members === 1 && QUICK_ELECTIONS),
    ...(keepsFewEntries && { "snapshot-catchup-entries": 20 }),
  };
  return { name, members, flags: { ...common, ...flags }, steps: [...steps, get("/metrics")] };
}
