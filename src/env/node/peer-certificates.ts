/** The checks on the other end's certificate that follow chain verification: revocation, and the allowed names. */
import type { X509Certificate } from "node:crypto";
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

/** Why the `certificate` of `socket`, which OpenSSL has verified against `anchors`, is rejected; null if it is not. */
export function whyRejected(
  socket: tls.TLSSocket,
  certificate: tls.PeerCertificate,
  anchors: readonly X509Certificate[],
  { allowedNames = [], allowedHosts = [], revoked }: PeerRules,
): string | null {
  try {
    if (revoked !== undefined) {
      const list = revoked();
      const serial = serialsOf(socket, anchors).find((candidate) => list.has(candidate));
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
 * The serial numbers of every certificate that the other end has presented, as Go checks them, and of the trust anchors
 * above those. Throws if there is no such anchor, because a part of the verified chain would then go unchecked.
 */
function serialsOf(socket: tls.TLSSocket, anchors: readonly X509Certificate[]): readonly string[] {
  const chain = new Set<X509Certificate>();
  for (let link = socket.getPeerX509Certificate(); link !== undefined; link = link.issuerCertificate) chain.add(link);
  for (const link of chain)
    for (const anchor of anchors)
      if (anchor.raw.equals(link.raw) || (link.checkIssued(anchor) && link.verify(anchor.publicKey))) chain.add(anchor);
  if (!anchors.some((anchor) => chain.has(anchor)))
    throw new Error("the presented chain reaches no trusted CA, so revocation cannot be checked");
  return [...chain].map(({ serialNumber }) => normalizeSerial(serialNumber));
}

/** A serial number in lower-case hex without leading zeros. */
export function normalizeSerial(digits: string): string {
  return digits.toLowerCase().replace(/^(-?)0+(?=.)/, "$1");
}
