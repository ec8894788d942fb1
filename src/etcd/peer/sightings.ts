/**
 * The IP addresses from which peers connect. A peer that comes back with another address, as a pod does, is dialled
 * there while DNS still returns the old one.
 *
 * DNS caches keep a replaced pod's old address for 30 s, and a member responds only on connections that it dialled. So
 * after a peer's host name has failed, the peer is dialled at the IP address that it last connected from, on the port
 * of its URL. Two members that have both moved cannot find each other that way, so a member also tells each peer that
 * connects where it sees the others.
 *
 * When a peer is dialled at such an address, TLS still verifies the host name of its URL, so with verified certificates
 * no other host can take a peer's place. Without them, the peer port trusts any caller anyway, as in Go etcd. A working
 * connection to the URL is never given up, and nothing of this applies to URLs with an IP address, or to a member with
 * a `--peer-dial-override`.
 */
import type { StreamAddress } from "../../env/streams.ts";

const IP = /^(\d{1,3}(\.\d{1,3}){3}|[\da-f]*:[\da-f:.]+)$/i;

export function isIp(text: string): boolean {
  return IP.test(text);
}

/** Returns the IP address in a stream's `remote`, or null if it has none, as on a Unix socket. */
export function ipOf(remote: string): string | null {
  const ip = remote.replace(/:\d+$/, "");
  return isIp(ip) ? ip : null;
}

/** Whether dialling the address depends on DNS. No other kind can be out of date. */
export function isNamed({ host, path }: StreamAddress): boolean {
  return path === undefined && host !== "localhost" && !isIp(host);
}
