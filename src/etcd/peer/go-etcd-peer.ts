/** A cluster is all etcd or all etcd-ts: their members do not understand each other, and are to say so. */
import type { Trace } from "../../env/trace.ts";
import type { Http1Handler } from "../../grpc/http1.ts";

const ADVICE = "a member of Go etcd's is at a peer URL of this cluster, which is to be all etcd or all etcd-ts";

/** Whether a peer's connection ended as those to Go etcd do: from 3.5 on it speaks HTTP/1.1 alone there, before that without our service. */
export function isGoEtcdError(reason: string): boolean {
  return /HTTP\/1|unknown service peerpb/.test(reason);
}

export function logGoEtcdPeer(trace: Trace, fields: Readonly<Record<string, unknown>>): void {
  trace.error(ADVICE, fields);
}

/** For what Go etcd asks at peer URLs; the log says so once. */
export function rejectGoEtcd(trace: Trace): Http1Handler {
  let isLogged = false;
  return ({ path }) => {
    if (!isLogged) logGoEtcdPeer(trace, { "asked-for": path });
    isLogged = true;
    return { status: 400, body: "this is a member of etcd-ts: a cluster is all etcd or all etcd-ts\n" };
  };
}
