/**
 * Detects a Go etcd member among the peers and reports it clearly. The peer protocols differ, so a cluster cannot mix
 * the two.
 */
import type { Trace } from "../../env/trace.ts";
import type { Http1Handler } from "../../grpc/http1.ts";

const ADVICE = "a peer is running Go etcd: a cluster must be all etcd or all etcd-ts";

/**
 * Whether a connection error indicates Go etcd: from 3.5 on its peer port speaks only HTTP/1.1; earlier versions lack
 * our service.
 */
export function isGoEtcdError(reason: string): boolean {
  return /HTTP\/1|unknown service peerpb/.test(reason);
}

export function logGoEtcdPeer(trace: Trace, fields: Readonly<Record<string, unknown>>): void {
  trace.error(ADVICE, fields);
}

/** Returns a handler that rejects Go etcd's HTTP requests on the peer port, and logs the problem once. */
export function rejectGoEtcd(trace: Trace): Http1Handler {
  let isLogged = false;
  return ({ path }) => {
    if (!isLogged) logGoEtcdPeer(trace, { "asked-for": path });
    isLogged = true;
    return { status: 400, body: "this is a member of etcd-ts: a cluster is all etcd or all etcd-ts\n" };
  };
}
