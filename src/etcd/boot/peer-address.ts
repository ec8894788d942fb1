/** Checks a peer's certificate against the IP address that the peer connects from, by Go etcd's rules. */

import { createHash } from "node:crypto";
import { Resolver as DnsResolver, lookup, lookupService } from "node:dns/promises";
import { messageOf } from "../../base/error-message.ts";
import type { Clock } from "../../env/clock.ts";
import { type AltNames, altNamesOf, canonicalIp, coversHost } from "../../env/node/certificate-names.ts";

/** Forward and reverse DNS lookups. All reject if there is no record. */
export interface Resolver {
  addressesOf(name: string): Promise<readonly string[]>;
  /** The address's first name, which may come from /etc/hosts. */
  namesOf(address: string): Promise<readonly string[]>;
  /** All of its PTR records. A pod has one for each Service that selects it, in no fixed order. */
  pointersOf(address: string): Promise<readonly string[]>;
}

/** With the default timeouts, a silent name server would hold a result for longer than a handshake may take. */
const PTR_QUERY = { timeout: 2_000, tries: 2 };
/** Uses the system resolver where it can, so that /etc/hosts applies. */
const SYSTEM_RESOLVER: Resolver = {
  addressesOf: async (name) => (await lookup(name, { all: true })).map(({ address }) => address),
  namesOf: async (address) => [(await lookupService(address, 0)).hostname],
  pointersOf: (address) => new DnsResolver(PTR_QUERY).reverse(address),
};
/** How long a check's result is cached. Short, because a new pod's DNS record often appears seconds after the pod. */
const RESULT_TTL_MS = 5_000;
const RESULTS_MAX = 256;
const REMEDY = "behind a proxy or NAT, set --peer-skip-client-san-verification";

/**
 * Returns the check for a peer listener. It takes a DER certificate and an IP address, and resolves to the reason for
 * rejecting the peer, or null.
 */
export function peerAddressCheck(
  clock: Clock,
  resolver: Resolver = SYSTEM_RESOLVER,
): (certificate: Uint8Array, address: string) => Promise<string | null> {
  /** Caches results, so that a peer in a reconnect loop cannot fill the thread pool with DNS lookups. */
  const results = new Map<string, { expiresMs: number; readonly mismatch: Promise<string | null> }>();
  return (certificate, address) => {
    const key = `${address} ${createHash("sha256").update(certificate).digest("hex")}`;
    const cached = results.get(key);
    if (cached !== undefined && cached.expiresMs > clock.monotonicMs()) return cached.mismatch;
    const mismatch = whyMismatched(certificate, address, resolver).then((why) => why && `${why}; ${REMEDY}`, messageOf);
    const started = { expiresMs: Number.POSITIVE_INFINITY, mismatch };
    results.delete(key);
    if (results.size >= RESULTS_MAX) results.delete(results.keys().next().value as string);
    results.set(key, started);
    void mismatch.then(() => {
      started.expiresMs = clock.monotonicMs() + RESULT_TTL_MS;
    });
    return mismatch;
  };
}

/** Returns why the certificate does not match the address, or null. One without DNS or IP SANs always matches. */
async function whyMismatched(certificate: Uint8Array, address: string, resolver: Resolver): Promise<string | null> {
  const names = altNamesOf(certificate);
  if (names.dns.length + names.ips.length === 0 || coversHost(names, address)) return null;
  if (names.dns.length === 0) return `tls: "${address}" does not match any of the certificate's IP addresses`;
  if (await resolvesTo(names, address, resolver)) return null;
  return `tls: "${address}" does not match any of DNSNames ${JSON.stringify(names.dns)}`;
}

/**
 * Whether a DNS SAN resolves to the address, or one of the address's names matches a SAN. As in Go etcd, a wildcard
 * matches at any depth. The first match decides, so a lookup that hangs does not keep out a peer that another admits.
 */
function resolvesTo({ dns }: AltNames, address: string, resolver: Resolver): Promise<boolean> {
  const isWildcard = (name: string): boolean => name.startsWith("*.");
  const isCovered = (name: string): boolean =>
    dns.some((each) => (isWildcard(each) ? name.endsWith(each.slice(1)) : name === each));
  const ip = canonicalIp(address);
  const forward = async (): Promise<boolean> => {
    // One name at a time, because a shared certificate may have dozens, and each lookup takes a thread.
    for (const name of dns.filter((each) => !isWildcard(each))) {
      const found = await resolver.addressesOf(name).catch(() => []);
      if (found.map(canonicalIp).includes(ip)) return true;
    }
    return false;
  };
  const reverse = [resolver.namesOf(address), resolver.pointersOf(address)].map(async (names) =>
    (await names).some((name) => isCovered(name.replace(/\.$/, ""))),
  );
  const matches = [forward(), ...reverse].map(async (isMatch) => (await isMatch) || Promise.reject());
  return Promise.any(matches).catch(() => false);
}
