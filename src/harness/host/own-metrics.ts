/**
 * Reads the metrics of the process at an address, and never those of another process.
 *
 * `etcd grpc-proxy` answers /metrics with the page of a member behind it, which it picks at random when it starts.
 * Since release 3.5, it serves its own page at /proxy/metrics. It does not forward the endpoints for profiles.
 */
import { Exposition } from "../../base/exposition.ts";
import type { TlsOptions } from "../../env/node/streams-tls.ts";
import { type HttpResponse, MemberHttp } from "./member-http.ts";

const PROXY_PATH = "/proxy/metrics";
/** The proxy gives a forwarded page this type. Go etcd since 3.4 and etcd-ts add a charset to it on their own pages. */
const FORWARDED_TYPE = "text/plain; version=0.0.4";
/** The proxy's status if it cannot read the member's page, for example because only the proxy has TLS. */
const FORWARDING_FAILED = 500;
/**
 * The lines that describe a proxy. Its page also has all the series of a member, because both are one program. Those
 * stay at zero, and would read as a member that has no leader and an empty database.
 */
const PROCESS_LINES = /^(?:process|go)_.*\n/gm;
const TIMEOUT_MS = 2000;

/** Requests a path from the process. Resolves with null if no response arrives. */
export type HttpGet = (path: string) => Promise<HttpResponse | null>;

/** The metrics of one process. It remembers a proxy, whose /metrics would load a member, or wait for a paused one. */
export class OwnMetrics {
  /** Undefined until the process has answered a request for `PROXY_PATH`. */
  #servesProxyPage: boolean | undefined;

  /** The page at `path`, or a proxy's own page in its place. Null if the process gives none of its own. */
  async read(get: HttpGet, path: string): Promise<string | null> {
    if (this.#servesProxyPage) return proxyPageOf(await get(PROXY_PATH));
    const response = await get(path);
    if (response === null) return null;
    if (path === PROXY_PATH) return proxyPageOf(response) ?? pageOf(response);
    const mayBeProxy = response.status === FORWARDING_FAILED || response.contentType === FORWARDED_TYPE;
    if (mayBeProxy && this.#servesProxyPage === undefined) {
      const own = await get(PROXY_PATH);
      if (own === null) return null;
      const page = proxyPageOf(own);
      this.#servesProxyPage = page !== null;
      if (page !== null) return page;
    }
    return isForwarded(response) ? null : pageOf(response);
  }
}

/** Whether a proxy has responded with the page of an etcd behind it. Other stores may send that type themselves. */
export function isForwarded(response: HttpResponse): boolean {
  return response.contentType === FORWARDED_TYPE && isEtcdSince(pageOf(response) ?? "", 4);
}

/** Whether these metrics are those of Go etcd or etcd-ts, in a release since 3.`minor`. */
export function isEtcdSince(metrics: string, minor: number): boolean {
  if (new Exposition(metrics, ["etcd_ts_"]).has("etcd_ts_client_queue_bytes")) return true;
  return Number(/^3\.(\d+)\./.exec(goEtcdVersionIn(metrics) ?? "")?.[1]) >= minor;
}

/** The release of Go etcd whose metrics these are. Undefined for any other store. */
export function goEtcdVersionIn(metrics: string): string | undefined {
  const series = new Exposition(metrics, ["etcd_server_"]);
  return series.has("etcd_server_go_version") ? series.values("etcd_server_version", "server_version")[0] : undefined;
}

/** Reads the named metrics, on a connection of its own. Resolves with null if the process gives none. */
export async function readMetrics(
  endpoint: string,
  names: readonly string[],
  tls: TlsOptions | undefined,
): Promise<Exposition | null> {
  const http = new MemberHttp(endpoint, tls);
  const page = await new OwnMetrics()
    .read((path) => http.get(path, TIMEOUT_MS), "/metrics")
    .finally(() => http.close());
  return page === null ? null : new Exposition(page, names);
}

function pageOf(response: HttpResponse | null): string | null {
  return response?.status === 200 ? response.body.toString("latin1") : null;
}

function proxyPageOf(response: HttpResponse | null): string | null {
  const page = pageOf(response);
  return page?.includes("\netcd_grpc_proxy_") ? (page.match(PROCESS_LINES) ?? []).join("") : null;
}
