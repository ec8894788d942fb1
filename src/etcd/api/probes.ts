/**
 * HTTP health probes for load balancers and Kubernetes. `/health` gives a single result. `/livez` and `/readyz` run
 * named checks: `?verbose` lists them, `?exclude=NAME` skips one, and `/readyz/NAME` runs only that one.
 */
import { NO_MEMBER } from "../../base/ids.ts";
import type { Http1Request, Http1Response } from "../../grpc/http1.ts";
import { AlarmType, RangeRequest } from "../../proto/gen/etcdserverpb.ts";
import { isEtcdError } from "../errors.ts";
import { SERVER_CALLER } from "../model.ts";
import { alarmName } from "./alarm-text.ts";
import type { MemberBackend, RequestBackend } from "./backend-interfaces.ts";
import { type Endpoint, textResponse } from "./endpoint.ts";

/** Resolves to the reason for a failure, or null if the check passes. */
type Check = () => Promise<string | null>;
type Checks = ReadonlyMap<string, Check>;

/** Returns the probe endpoints by path. `onHealthCheck` receives the result of each `/health` request. */
export function probeEndpoints(
  member: MemberBackend,
  requests: RequestBackend,
  onHealthCheck: (isHealthy: boolean) => void,
): ReadonlyMap<string, Endpoint> {
  const read =
    (serializable: boolean): Check =>
    () =>
      readFailure(member, requests, serializable);
  // A member that is still waiting for its peers counts as live, because a restart would not help it.
  const live: Check = async () => (member.isServing ? read(true)() : null);
  const livez: Checks = new Map([["serializable_read", live]]);
  const readyz: Checks = new Map([
    ["data_corruption", async () => corruption(member)],
    ["serializable_read", read(true)],
    ["linearizable_read", read(false)],
    ["non_learner", async () => (member.isLearner ? "not supported for learner" : null)],
  ]);
  return new Map([
    [
      "/health",
      async (request) => {
        const response = await serveHealthProbe(request, member, requests);
        onHealthCheck(response.status === 200);
        return response;
      },
    ],
    ...checkEndpoints("/livez", livez),
    ...checkEndpoints("/readyz", readyz),
  ]);
}

/**
 * Serves `/health`. `?exclude=NOSPACE` ignores that alarm, and `?serializable=true` checks only this member, without a
 * quorum.
 */
async function serveHealthProbe(
  { query }: Http1Request,
  member: MemberBackend,
  requests: RequestBackend,
): Promise<Http1Response> {
  const serializable = query.get("serializable") === "true";
  const excluded = query.getAll("exclude");
  const alarm = member.status.alarms.map((raised) => alarmName(raised.alarm)).find((name) => !excluded.includes(name));
  if (alarm !== undefined) return health(`ALARM ${alarm}`);
  if (member.isServing && !serializable && member.status.leader === NO_MEMBER) return health("RAFT NO LEADER");
  const failure = await readFailure(member, requests, serializable);
  return health(failure === null ? "" : `RANGE ERROR:${failure}`);
}

function health(reason: string): Http1Response {
  const isHealthy = reason === "";
  const body = JSON.stringify({ health: String(isHealthy), reason });
  return isHealthy ? textResponse(200, body) : textResponse(503, `${body}\n`);
}

function checkEndpoints(path: string, checks: Checks): readonly (readonly [string, Endpoint])[] {
  const root: Endpoint = ({ query }) => {
    const excluded = query.getAll("exclude");
    return runChecks(new Map([...checks].filter(([name]) => !excluded.includes(name))), query.has("verbose"));
  };
  const single = [...checks].map(([name, check]): [string, Endpoint] => [
    `${path}/${name}`,
    ({ query }) => runChecks(new Map([[name, check]]), query.has("verbose")),
  ]);
  return [[path, root], ...single];
}

async function runChecks(checks: Checks, verbose: boolean): Promise<Http1Response> {
  let list = "";
  let isHealthy = true;
  for (const [name, check] of checks) {
    const failure = await check();
    if (failure !== null) isHealthy = false;
    list += failure === null ? `[+]${name} ok\n` : `[-]${name} failed: ${failure}\n`;
  }
  return isHealthy ? textResponse(200, verbose ? `${list}ok\n` : "ok\n") : textResponse(503, `${list}\n`);
}

function corruption({ status }: MemberBackend): string | null {
  return status.alarms.some(({ alarm }) => alarm === AlarmType.CORRUPT) ? "alarm activated: CORRUPT" : null;
}

/**
 * Reads a key, which need not exist, and returns the error message or null. Fails immediately if the member is not
 * serving yet, because a probe would time out waiting.
 */
async function readFailure(
  member: MemberBackend,
  requests: RequestBackend,
  serializable: boolean,
): Promise<string | null> {
  if (!member.isServing) return "member is not serving yet";
  const request = RangeRequest.create({ key: new Uint8Array(1), limit: 1, keysOnly: true, serializable });
  const read = await requests.range(request, SERVER_CALLER);
  const response = typeof read === "function" ? read() : read;
  return isEtcdError(response) ? response.message : null;
}
