import { hex } from "../../base/ids.ts";
import type { Http1Handler } from "../../grpc/http1.ts";
import type { ServedMember, ServedRequests } from "./backend-interfaces.ts";
import type { Metrics, ServedProcess } from "./metrics.ts";
import { type Page, textPage } from "./pages.ts";
import { probePages } from "./probes.ts";
import { CLUSTER_VERSION, SERVER_VERSION, STORAGE_VERSION } from "./version.ts";

type Pages = ReadonlyMap<string, Page>;

/** For whoever watches over this member. */
export function monitoringPages(member: ServedMember, requests: ServedRequests, metrics: Metrics): Pages {
  const page: Page = async () => ({
    status: 200,
    headers: { "content-type": metrics.contentType },
    body: await metrics.text(),
  });
  return new Map([...probePages(member, requests, (isWell) => metrics.probed(isWell)), ["/metrics", page]]);
}

/** For its clients. */
export function clientPages(monitoring: Pages, member: ServedMember, process: ServedProcess): Pages {
  return new Map([
    ...monitoring,
    ["/version", () => jsonPage(versions(member))],
    ["/debug/vars", () => jsonPage(variables(member, process))],
  ]);
}

function versions({ status: { downgradeTarget } }: ServedMember): object {
  return {
    etcdserver: SERVER_VERSION,
    etcdcluster: downgradeTarget ?? CLUSTER_VERSION,
    storage: downgradeTarget ?? STORAGE_VERSION,
  };
}

/** As Go's expvar shows them, with its names for what both kinds of processes have. */
function variables({ status }: ServedMember, { commandLine, filesMax }: ServedProcess): object {
  const { rss, heapTotal, heapUsed } = process.memoryUsage();
  return {
    cmdline: commandLine,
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

function jsonPage(value: object): ReturnType<Page> {
  return { status: 200, headers: { "content-type": "application/json" }, body: JSON.stringify(value) };
}

export function servePages(pages: Pages): Http1Handler {
  return (request) => {
    const page = pages.get(request.path);
    if (page === undefined) return textPage(404, "404 page not found\n");
    if (request.method === "GET" || request.method === "HEAD") return page(request);
    const refusal = textPage(405, "Method Not Allowed\n");
    return { ...refusal, headers: { ...refusal.headers, allow: "GET" } };
  };
}
