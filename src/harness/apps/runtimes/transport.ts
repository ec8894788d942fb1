/** How a gateway gets at the plain text between an instance and a member, with or without TLS on either side. */
import { connect, type Socket } from "node:net";
import { connect as connectTls, createSecureContext, createServer, TLSSocket } from "node:tls";
import { contextOptions, type TlsSecrets } from "../../../env/node/streams-tls.ts";

/** The first byte of a TLS connection. */
const TLS_HANDSHAKE = 0x16;
const PROTOCOLS = ["h2", "http/1.1"];

interface Address {
  readonly host: string;
  readonly port: number;
}

/**
 * Takes an instance's connection, dials `target`, and calls `ready` with the plain text of both. If the instance is
 * refused, it closes `raw` instead.
 */
export type Transport = (raw: Socket, target: Address, ready: (client: Socket, server: Socket) => void) => void;

export function dial(target: Address): Socket {
  return connect({ ...target, allowHalfOpen: true, noDelay: true });
}

export const PLAIN: Transport = (raw, target, ready) => ready(raw, dial(target));

/** For an application with `tls`, in front of members that have none. */
export function terminating(secrets: TlsSecrets): Transport {
  const options = { isServer: true, secureContext: createSecureContext(secrets), ALPNProtocols: PROTOCOLS };
  // The advertised URLs are http, and a client that has discovered them may or may not keep to TLS.
  return (raw, target, ready) =>
    raw.once("readable", () => {
      const first = raw.read() as Buffer | null;
      if (first === null) return void raw.destroy();
      raw.unshift(first);
      ready(first[0] === TLS_HANDSHAKE ? new TLSSocket(raw, options) : raw, dial(target));
    });
}

/**
 * For members with TLS, whose certificate is `served`. It dials them with `client`. If that has a certificate, it
 * requires one of the instance too, so that it admits no client that the members would refuse.
 */
export function reencrypting(served: TlsSecrets, client: TlsSecrets & { readonly ca: string }): Transport {
  const secureContext = createSecureContext(contextOptions(client));
  const requestCert = client.cert !== undefined;
  // Only a server verifies a client's certificate. This one does not listen, but is handed each connection.
  const terminator = createServer({ ...served, ca: client.ca, requestCert, ALPNProtocols: PROTOCOLS });
  const handshakes = new Map<string, (secure: TLSSocket) => void>();
  const keyOf = ({ remotePort, localPort }: Socket): string => `${remotePort} ${localPort}`;
  terminator.on("tlsClientError", (_, secure) => secure.destroy());
  terminator.on("secureConnection", (secure) => {
    const onSecure = handshakes.get(keyOf(secure));
    if (onSecure === undefined) secure.destroy();
    else onSecure(secure);
  });
  return (raw, target, ready) => {
    const key = keyOf(raw);
    raw.once("close", () => handshakes.delete(key));
    handshakes.set(key, (secure) => {
      // Go etcd speaks the protocol that was negotiated, whatever the first bytes are.
      const ALPNProtocols = secure.alpnProtocol ? [secure.alpnProtocol] : [];
      ready(secure, connectTls({ socket: dial(target), host: target.host, secureContext, ALPNProtocols }));
    });
    terminator.emit("connection", raw);
  };
}
