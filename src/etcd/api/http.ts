/** The plain HTTP endpoints of a member (metrics, probes, version, debug variables) and their router. */
import { hex } from "../../base/ids.ts";
import type { Http1Handler, Http1Request } from "../../grpc/http1.ts";
import type { MemberBackend, RequestBackend } from "./backend-interfaces.ts";
import { type Endpoint, textResponse } from "./endpoint.ts";
import type { Metrics, ProcessStats } from "./metrics.ts";
import { probeEndpoints } from "./probes.ts";
import { CLUSTER_VERSION, SERVER_VERSION, STORAGE_VERSION } from "./version.ts";

type Endpoints = ReadonlyMap<string, Endpoint>;

/** The endpoints for monitoring: `/metrics` and the health probes. */
export function monitoringEndpoints(member: MemberBackend, requests: RequestBackend, metrics: Metrics): Endpoints {
  const endpoint: Endpoint = async ({ query }) => ({
    status: 200,
    headers: { "content-type": metrics.contentType },
    // Prometheus's client libraries take the same filter. Rendering every series blocks the event loop for several ms.
    body: await metrics.text(query.getAll("name[]")),
  });
  return new Map([
    ...probeEndpoints(member, requests, (isHealthy) => metrics.countHealthCheck(isHealthy)),
    ["/metrics", endpoint],
  ]);
}

/** The endpoints on the client port: those for monitoring, plus `/version` and `/debug/vars`. */
export function clientEndpoints(monitoring: Endpoints, member: MemberBackend, process: ProcessStats): Endpoints {
  return new Map([
    ...monitoring,
    ["/version", () => jsonResponse(versions(member))],
    ["/debug/vars", () => jsonResponse(variables(member, process))],
  ]);
}

/** Whether the request is one with which an orchestrator or a monitor checks on a member. */
export function isProbe({ method, path }: Http1Request): boolean {
  return (method === "GET" || method === "HEAD") && /^\/(health|livez|readyz|version|metrics)(\/|$)/.test(path);
}

function versions({ status: { downgradeTarget } }: MemberBackend): object {
  return {
    etcdserver: SERVER_VERSION,
    etcdcluster: downgradeTarget ?? CLUSTER_VERSION,
    storage: downgradeTarget ?? STORAGE_VERSION,
  };
}

/** `/debug/vars` needs no login, so it must not give away the one for the discovery service. */
function withoutLogin(argument: string, previous = ""): string {
  if (/^--?discovery-(user|password)$/.test(previous)) return "***";
  return argument.replace(/^(--?discovery-(?:user|password)=).*/s, "$1***");
}

/** Builds `/debug/vars` in the format of Go's expvar, with the fields that have a Node.js equivalent. */
function variables({ status }: MemberBackend, { commandLine, filesMax }: ProcessStats): object {
  const { rss, heapTotal, heapUsed } = process.memoryUsage();
  return {
    cmdline: commandLine.map((each, i) => withoutLogin(each, commandLine[i - 1])),
    file_descriptor_limit: filesMax,
    memstats: { Sys: rss, HeapSys: heapTotal, HeapAlloc: heapUsed },
    "raft.status": {
      id: hex(status.identity.member),
      term: status.term,
      commit: status.commitIndex,
      applied: status.appliedIndex,
      lead: hex(status.leader),
      raftState: `State${status.role.replace(/(?:^|-)./g, (first) => first.slice(-1).toUpperCase())}`,
    },
  };
}

function jsonResponse(value: object): ReturnType<Endpoint> {
  return { status: 200, headers: { "content-type": "application/json" }, body: JSON.stringify(value) };
}

export function routeEndpoints(endpoints: Endpoints): Http1Handler {
  return (request) => {
    const endpoint = endpoints.get(request.path);
    if (endpoint === undefined) return textResponse(404, "404 page not found\n");
    if (request.method === "GET" || request.method === "HEAD") return endpoint(request);
    const response = textResponse(405, "Method Not Allowed\n");
    return { ...response, headers: { ...response.headers, allow: "GET" } };
  };
}
