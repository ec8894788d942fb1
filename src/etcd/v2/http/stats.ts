/** `/v2/stats/self`, `/v2/stats/leader` and `/v2/stats/store`. */
import { hex, NO_MEMBER } from "../../../base/ids.ts";
import type { Clock } from "../../../env/clock.ts";
import type { Http1Response } from "../../../grpc/http1.ts";
import type { MemberStatus, Role } from "../../model.ts";
import type { V2Service } from "../service.ts";
import { timeText } from "./json.ts";
import { jsonResponse } from "./responses.ts";
import type { Traffic } from "./traffic.ts";

export interface StatsOptions {
  readonly name: string;
  /** `leaderChangedMs` is the monotonic time at which the leader last changed. */
  readonly member: { readonly status: MemberStatus; readonly leaderChangedMs: number };
  readonly service: V2Service;
  readonly traffic: Traffic;
  readonly clock: Clock;
}

const STATES: Readonly<Record<Role, string>> = {
  leader: "StateLeader",
  follower: "StateFollower",
  candidate: "StateCandidate",
  "pre-candidate": "StatePreCandidate",
};

/** Returns the endpoints by path. Call when the member starts. */
export function statsEndpoints(options: StatsOptions): ReadonlyMap<string, () => Http1Response> {
  const { service, clock } = options;
  const started = { wallMs: clock.wallMs(), monotonicMs: clock.monotonicMs() };
  return new Map([
    ["/v2/stats/self", () => jsonResponse(200, selfStats(options, started))],
    ["/v2/stats/leader", () => leaderStats(options)],
    ["/v2/stats/store", () => jsonResponse(200, { ...service.counts.byName, watchers: service.waiters.size })],
  ]);
}

function selfStats(
  { name, member, traffic, clock }: StatsOptions,
  started: { readonly wallMs: number; readonly monotonicMs: number },
): object {
  const { identity, role, leader } = member.status;
  const nowMs = clock.monotonicMs();
  const sinceMs = Math.max(member.leaderChangedMs, started.monotonicMs);
  const [received, sent] = [traffic.received.rates(nowMs), traffic.sent.rates(nowMs)];
  return {
    name,
    id: hex(identity.member),
    state: STATES[role],
    startTime: timeText(started.wallMs),
    leaderInfo: {
      leader: leader === NO_MEMBER ? "" : hex(leader),
      uptime: `${((nowMs - sinceMs) / 1000).toFixed(3)}s`,
      startTime: timeText(started.wallMs + (sinceMs - started.monotonicMs)),
    },
    recvAppendRequestCnt: traffic.received.count,
    recvPkgRate: received?.messages,
    recvBandwidthRate: received?.bytes,
    sendAppendRequestCnt: traffic.sent.count,
    sendPkgRate: sent?.messages,
    sendBandwidthRate: sent?.bytes,
  };
}

function leaderStats({ member, traffic }: StatsOptions): Http1Response {
  const { role, leader } = member.status;
  if (role !== "leader") return jsonResponse(403, { message: "not current leader" });
  const followers = [...traffic.followers].map(([id, { latency, counts }]) => [hex(id), { latency, counts }]);
  return jsonResponse(200, { leader: hex(leader), followers: Object.fromEntries(followers) });
}
