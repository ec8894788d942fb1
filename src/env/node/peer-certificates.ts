/** The checks on the other end's certificate that follow chain verification: revocation, and the allowed names. */
import type tls from "node:tls";
import { altNamesOf, coversHost } from "./certificate-names.ts";

export interface PeerRules {
  /** The certificate must have one of these common names, or be valid for one of these hosts. Default, both empty: any. */
  readonly allowedNames?: readonly string[];
  readonly allowedHosts?: readonly string[];
  /**
   * The revoked serial numbers, as `serialName` writes them; called for each connection. If it throws, the connection is
   * rejected with that message. Default: none.
   */
  readonly revoked?: () => ReadonlySet<string>;
}

/** Why the verified `certificate` (with its issuers) of `socket`'s other end is rejected; null when it is accepted. */
export function whyRejected(
  socket: tls.TLSSocket,
  certificate: tls.DetailedPeerCertificate,
  { allowedNames = [], allowedHosts = [], revoked }: PeerRules,
): string | null {
  try {
    if (revoked !== undefined) {
      const list = revoked();
      const serial = serialsOf(socket, certificate).find((candidate) => list.has(candidate));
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

/** The last one where there are several, as in Go. */
export function commonNameOf(certificate: tls.PeerCertificate): string | undefined {
  return [certificate.subject?.CN as string | string[] | undefined].flat().at(-1);
}

/** The cause of a failed handshake. Node reports a certificate that fails verification only as a closed connection. */
export function handshakeError(error: Error, socket: tls.TLSSocket): Error {
  // Typed as an error, but it is the error's code.
  const code: unknown = socket.authorizationError;
  return code ? new Error(`the client's certificate failed verification: ${code}`) : error;
}

/**
 * The serial numbers of the certificate, of its issuers and of everything else that was presented. Node links issuers by name
 * without checking signatures, so a decoy could hide a revoked intermediate from that chain alone.
 */
function serialsOf(socket: tls.TLSSocket, certificate: tls.DetailedPeerCertificate): readonly string[] {
  const chain = new Set<{ readonly serialNumber: string }>();
  for (let link = certificate; link !== undefined && !chain.has(link); link = link.issuerCertificate) chain.add(link);
  // On Node 20 this call consumes the presented chain, so it comes last and only once.
  for (let sent = socket.getPeerX509Certificate(); sent && !chain.has(sent); sent = sent.issuerCertificate)
    chain.add(sent);
  return [...chain].map(({ serialNumber }) => serialName(serialNumber));
}

/** A serial number in lower-case hex without leading zeros. */
export function serialName(digits: string): string {
  return digits.toLowerCase().replace(/^(-?)0+(?=.)/, "$1");
}
