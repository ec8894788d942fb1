/** The scenario in which a cluster replaces a lost member through a learner, and then loses its quorum for good. */
import type { Prng } from "../../../../base/prng.ts";
import { Auth, Cluster, Health, KV, Maintenance, Watch } from "../../../../proto/gen/rpc.ts";
import { ADDED_MEMBER, call, get, peerUrlPlaceholder, post, SPARE_URLS, type StartStep, type Step } from "../step.ts";
import { ALL_KEYS, LIST_STATE } from "./keys.ts";
import { RandomRequests } from "./requests.ts";
import { QUICK_ELECTIONS } from "./settings.ts";

/** The strict reconfiguration check counts only the members that have been connected for five seconds. */
const UNTIL_CONNECTED: Step = { kind: "wait", ms: 5500 };
/** The leader notices that its connections to a killed member have closed. */
const UNTIL_MISSED: Step = { kind: "wait", ms: 1000 };
const UNTIL_LEADERLESS: Step = { kind: "step-down" };

/** What a member answers without asking a leader. */
const LOCAL_READS: readonly Step[] = [
  call(KV.Range, { ...ALL_KEYS, serializable: true }),
  call(Maintenance.Status, {}),
  call(Cluster.MemberList, {}),
  call(Health.Check, {}),
  call(Watch.Watch, { requestUnion: { kind: "createRequest", value: ALL_KEYS } }),
  ...["/health", "/health?serializable=true", "/livez?verbose", "/readyz?verbose&exclude=linearizable_read"].map(get),
  get("/metrics"),
];

export function outageSteps(prng: Prng): readonly Step[] {
  const requests = new RandomRequests(prng, ["put", "range", "deleteRange", "leaseGrant", "leaseRevoke"]);
  const kill = (member: number): Step => ({ kind: "stop", signal: "SIGKILL", member });
  const add = (url: string, isLearner: boolean): Step => call(Cluster.MemberAdd, { peerUrls: [url], isLearner });
  const remove = (id: bigint): Step => call(Cluster.MemberRemove, { id });
  const onThird = (steps: readonly Step[]): readonly Step[] => steps.map((step) => ({ ...step, via: 2 }));
  const start = (options: Omit<StartStep, "kind">): Step => ({ kind: "start", ...options });
  const stop: Step = { kind: "stop", signal: "SIGTERM" };
  const [firstUrl, secondUrl] = SPARE_URLS;
  const others = [call(Maintenance.Snapshot, {}), call(Maintenance.Defragment, {}), call(Auth.UserList, {})];
  const requiresLeader = { ...post("/v3/kv/put", '{"key":"YQ=="}'), headers: { "grpc-metadata-hasleader": "true" } };
  return [
    [requests.sequence(40), get("/debug/vars"), UNTIL_CONNECTED, kill(2), UNTIL_MISSED],
    // Another voter, or the loss of a running one, would cost the quorum.
    [add(firstUrl, false), remove(2n), add(secondUrl, true), remove(ADDED_MEMBER), remove(3n)],
    [add(peerUrlPlaceholder("n3"), true), start({ member: 2, joins: true }), requests.sequence(20)],
    onThird([...LOCAL_READS, ...LIST_STATE, ...others, ...requests.sequence(20), get("/debug/vars")]),
    // A follower forwards a promotion to the leader.
    [call(Cluster.MemberPromote, { id: ADDED_MEMBER }, { via: 1 }), onThird([...LIST_STATE, get("/metrics")])],
    [requests.sequence(20), kill(1), kill(2), UNTIL_LEADERLESS, LOCAL_READS, requiresLeader],
    [stop, start({ member: 0, flags: { "force-new-cluster": true, ...QUICK_ELECTIONS } }), LIST_STATE],
    [requests.sequence(20), kill(0), start({ member: 0, flags: QUICK_ELECTIONS }), LIST_STATE],
  ].flat(2);
}
