/** The checks on the other end's certificate that follow chain verification: revocation, and the allowed names. */
import { X509Certificate } from "node:crypto";
import type tls from "node:tls";
import { altNamesOf, coversHost } from "./certificate-names.ts";

export interface PeerRules {
  /**
   * The certificate must have one of these common names, or be valid for one of these hosts. If both lists are empty
   * (the default), any name is allowed.
   */
  readonly allowedNames?: readonly string[];
  readonly allowedHosts?: readonly string[];
  /**
   * The revoked serial numbers, in the form of `normalizeSerial`; called for each connection. If it throws, the
   * connection is rejected with that message. Default: none.
   */
  readonly revoked?: () => ReadonlySet<string>;
}

/**
 * Whether the rules read a certificate's issuers. Node decodes the verified chain a second time to supply them, which
 * takes over a tenth of a handshake's CPU time.
 */
export function needsIssuers(rules: PeerRules): boolean {
  return rules.revoked !== undefined;
}

/**
 * Why a `certificate` that OpenSSL has verified against `anchors` is rejected; null when it is accepted. It comes with
 * its issuers if `needsIssuers` says so.
 */
export function whyRejected(
  certificate: tls.PeerCertificate,
  anchors: readonly X509Certificate[],
  { allowedNames = [], allowedHosts = [], revoked }: PeerRules,
): string | null {
  try {
    if (revoked !== undefined) {
      const list = revoked();
      const serials = serialsOf(certificate as tls.DetailedPeerCertificate, anchors);
      const serial = serials.find((candidate) => list.has(candidate));
      if (serial !== undefined) return `the certificate with the serial number ${serial} was revoked`;
    }
    if (allowedNames.length === 0 && allowedHosts.length === 0) return null;
    const commonName = commonNameOf(certificate);
    if (commonName !== undefined && allowedNames.includes(commonName)) return null;
    const altNames = altNamesOf(certificate.raw);
    if (allowedHosts.some((host) => coversHost(altNames, host))) return null;
    return `client certificate authentication failed: CN=${commonName ?? ""} has none of the allowed names`;
  } catch (error) {
    return (error as Error).message;
  }
}

/** The subject's common name; the last one if there are several, as in Go. */
export function commonNameOf(certificate: tls.PeerCertificate): string | undefined {
  return [certificate.subject?.CN as string | string[] | undefined].flat().at(-1);
}

/** The cause of a failed handshake. Node reports a certificate that fails verification only as a closed connection. */
export function handshakeError(error: Error, socket: tls.TLSSocket): Error {
  // `authorizationError` is typed as an Error but holds the error code.
  const code: unknown = socket.authorizationError;
  return code ? new Error(`the client's certificate failed verification: ${code}`) : error;
}

/**
 * The serial numbers on a signed path from the certificate to the trust anchors. Node links issuers by name alone, so a
 * decoy could hide a revoked intermediate CA: each link's signature is verified here. Throws when the path is broken.
 * (`getPeerX509Certificate` would give the presented chain as Go checks it, but leaks it on Node 20.)
 */
function serialsOf(certificate: tls.DetailedPeerCertificate, anchors: readonly X509Certificate[]): readonly string[] {
  const links = new Set<tls.DetailedPeerCertificate>();
  for (let link = certificate; link !== undefined && !links.has(link); link = link.issuerCertificate) links.add(link);
  const chain = [...links].map(({ raw }) => new X509Certificate(raw));
  for (const [index, link] of chain.entries()) {
    const isIssuer = (issuer: X509Certificate): boolean => link.checkIssued(issuer) && link.verify(issuer.publicKey);
    const reached = anchors.filter((anchor) => anchor.raw.equals(link.raw) || isIssuer(anchor));
    if (reached.length > 0) return [...chain, ...reached].map(({ serialNumber }) => normalizeSerial(serialNumber));
    const next = chain[index + 1];
    if (next === undefined || !isIssuer(next)) break;
  }
  throw new Error("the presented chain has a CA that is not its issuer, so revocation cannot be checked");
}

/** A serial number in lower-case hex without leading zeros. */
export function normalizeSerial(digits: string): string {
  return digits.toLowerCase().replace(/^(-?)0+(?=.)/, "$1");
}
