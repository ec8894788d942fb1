/**
 * The IP addresses from which peers connect. A peer that comes back with another address, as a pod does, is dialled
 * there while DNS still returns the old one (docs/internals/decisions.md, "Peer transport").
 */
import type { StreamAddress } from "../../env/streams.ts";

const IP = /^(\d{1,3}(\.\d{1,3}){3}|[\da-f]*:[\da-f:.]+)$/i;

export function isIp(text: string): boolean {
  return IP.test(text);
}

/** Returns the IP address in a stream's `remote`, or null if it has none, as on a Unix socket. */
export function ipOf(remote: string): string | null {
  const ip = remote.replace(/:\d+$/, "").replace(/^::ffff:(?=.*\.)/i, "");
  return isIp(ip) ? ip : null;
}

/** Whether dialling the address depends on DNS. No other kind can be out of date. */
export function isNamed({ host, path }: StreamAddress): boolean {
  return path === undefined && host !== "localhost" && !isIp(host);
}
