/** TLS over TCP as a `StreamNetwork`: listeners with client authentication, and dialling. */
import { constants, X509Certificate } from "node:crypto";
import net from "node:net";
import tls from "node:tls";
import { assert } from "../../base/assert.ts";
import type { ByteStream, StreamAddress, StreamListener, StreamNetwork } from "../streams.ts";
import { commonNameOf, handshakeError, type PeerRules, whyRejected } from "./peer-certificates.ts";
import { trustOnly } from "./pem.ts";
import { PendingHandshakes } from "./pending-handshakes.ts";
import {
  dialledOf,
  HIGH_WATER_MARK_BYTES,
  KEEP_ALIVE_MS,
  listenSockets,
  remoteOf,
  SocketStream,
} from "./socket-stream.ts";

/** PEM texts. */
export interface TlsSecrets {
  /** Required for listeners; a client has them for servers that ask for its certificate. */
  readonly key?: string;
  /** Followed by its intermediate CAs, if any. */
  readonly cert?: string;
  /** The CA bundle: at least one certificate, root or intermediate. Default: Node's public CAs. */
  readonly ca?: string;
}

/** The `PeerRules` apply to the clients of a listener and to dialled servers alike. */
export interface TlsOptions extends TlsSecrets, PeerRules {
  /** Called before each connection; a different object than last time holds new secrets. Default: they never change. */
  readonly secrets?: () => TlsSecrets;
  /** Default TLSv1.2 and the newest. */
  readonly minVersion?: tls.SecureVersion;
  readonly maxVersion?: tls.SecureVersion;
  /** OpenSSL's names. Default, and none: Node's. */
  readonly ciphers?: readonly string[];
  /** Clients: the name that the server's certificate must carry, and that is announced (SNI). Default: the host that is dialled. */
  readonly serverName?: string;
  /** Clients: false skips all verification of the server. Default true. */
  readonly verifyServer?: boolean;
  /** Clients: a server's certificate failed the `PeerRules`. */
  readonly serverRejected?: (remote: string, error: Error) => void;
  /** How long a peer may take from the connection to the end of the handshake. Default 10 s. */
  readonly handshakeTimeoutMs?: number;
  /** Listeners: accept only clients with a certificate that chains to `ca`. */
  readonly requireClientCert?: boolean;
  /**
   * Listeners: a last check of an accepted certificate (DER) and the IP address it came from. Resolves to why the client is
   * rejected, or null; counts as part of the handshake.
   */
  readonly checkAddress?: (certificate: Uint8Array, address: string) => Promise<string | null>;
  /** Listeners: pending handshakes per TCP port; beyond that, older ones are evicted. Default 1,000. */
  readonly maxHandshakes?: number;
  /** Listeners: a pending handshake was closed to make room for a new connection. */
  readonly handshakeEvicted?: (remote: string, limit: number) => void;
  /** Listeners: a connection ended before it was a stream. `remote` is "" when the peer had left already. */
  readonly handshakeFailed?: (remote: string, error: Error) => void;
}

const VERSION_MIN = "TLSv1.2";
const HANDSHAKE_TIMEOUT_MS = 10_000;
const HANDSHAKES_MAX = 1_000;

/** An address at which connections may also come without TLS: their first byte tells. */
export type TlsAddress = StreamAddress & { readonly alsoPlain?: boolean };

export interface TlsNetwork extends StreamNetwork {
  listen(address: TlsAddress, accept: (stream: ByteStream) => void): Promise<StreamListener>;
}

/** Why a verified certificate is rejected; null when it is accepted. */
type Check = (certificate: tls.DetailedPeerCertificate) => string | null;

interface Listening extends TlsOptions {
  /** Gives the server the current secrets. */
  readonly renew: () => void;
  readonly check: Check;
}

const DIALLING = { ALPNProtocols: ["h2"], highWaterMark: HIGH_WATER_MARK_BYTES };

/** What a TLS connection begins with (RFC 8446, section 5.1), and neither HTTP nor anything else that is text. */
const HANDSHAKE_RECORD = 22;

/**
 * TLS over TCP, for servers and clients of HTTP/2. A listener agrees to "h2" and "http/1.1" (ALPN, RFC 7301), serves clients that
 * name no protocol and refuses those that name only others; what is spoken is told by the first bytes, not by that agreement. It
 * hands out a stream when its handshake is done. A dialled stream is `connected` when the server has proved who it is, and
 * reports a failed handshake by `closed(error)`. Throws when a key or certificate is malformed, or `ca` holds no certificate.
 */
export function tlsStreams(options: TlsOptions): TlsNetwork {
  /** Shared by all dialled connections: parsing the CA bundle for each would cost more than the handshake. */
  let context: tls.SecureContext;
  /** Only the revocation check needs them. */
  let anchors: readonly X509Certificate[] = [];
  const renew = renewal(options, (secrets) => {
    context = tls.createSecureContext(contextOptions(options, secrets));
    if (options.revoked && secrets.ca) anchors = trustOnly(secrets.ca).ca.map((pem) => new X509Certificate(pem));
  });
  const check: Check = (certificate) => {
    renew();
    return whyRejected(certificate, anchors, options);
  };
  return {
    listen(address, accept) {
      const { key, cert, ca } = options.secrets?.() ?? options;
      assert(key !== undefined && cert !== undefined, "a TLS listener has a key and a certificate");
      const requestCert = options.requireClientCert ?? false;
      assert(!requestCert || ca !== undefined, "client certificates are held against an authority of ours");
      const server = tls.createServer({
        requestCert,
        rejectUnauthorized: requestCert,
        ALPNProtocols: ["h2", "http/1.1"],
        handshakeTimeout: options.handshakeTimeoutMs ?? HANDSHAKE_TIMEOUT_MS,
      });
      const renewServer = renewal(options, (secrets) => setContext(server, options, secrets));
      return listen(server, address, accept, { ...options, renew: renewServer, check });
    },

    connect(address) {
      renew();
      const remote = `${address.host}:${address.port}`;
      // An address is no name to announce; the certificate is held against it all the same.
      const announced = net.isIP(address.host) === 0 ? address.host : "";
      const socket = tls.connect({
        ...dialledOf(address),
        secureContext: context,
        servername: options.serverName ?? announced,
        rejectUnauthorized: options.verifyServer ?? true,
        checkServerIdentity(host, certificate) {
          const mismatch = tls.checkServerIdentity(host, certificate);
          if (mismatch !== undefined || options.verifyServer === false) return mismatch;
          const reason = check(certificate as tls.DetailedPeerCertificate);
          if (reason === null) return undefined;
          const error = new Error(reason);
          options.serverRejected?.(remote, error);
          return error;
        },
        ...DIALLING,
      });
      whenDialled(socket, options.handshakeTimeoutMs ?? HANDSHAKE_TIMEOUT_MS);
      return new SocketStream(socket, remote, "secureConnect");
    },
  };
}

/** Node's options for a secure context, also for its HTTPS client. Throws when `ca` holds no certificate, or a malformed one. */
export function contextOptions(options: TlsOptions, { key, cert, ca }: TlsSecrets = options): tls.SecureContextOptions {
  const { minVersion = VERSION_MIN, maxVersion, ciphers = [] } = options;
  return {
    key,
    cert,
    ...(ca !== undefined && ca !== null && trustOnly(ca)),
    minVersion,
    ...(maxVersion && { maxVersion }),
    ...(ciphers.length > 0 && { ciphers: ciphers.join(":") }),
  };
}

function setContext(server: tls.Server, options: TlsOptions, secrets: TlsSecrets): void {
  const context = {
    ...contextOptions(options, secrets),
    honorCipherOrder: true,
    sessionIdContext: "faultline",
    // A resumed session skips chain verification, so it would outlive the certificate's expiry. Without tickets nothing is
    // resumed: Node keeps no session cache.
    secureOptions: options.requireClientCert ? constants.SSL_OP_NO_TICKET : 0,
  };
  server.setSecureContext(context);
  // `setSecureContext` drops `allowPartialTrustChain` (Node 20 to 26), and a server has no public way to take a ready context.
  // Should this field go away, the context above remains, which is stricter: it needs the root CA.
  Object.assign(server, { _sharedCreds: tls.createSecureContext(context) });
}

/** Calls `take` with the secrets now, and returns a function that calls it again if they have changed. */
function renewal(options: TlsOptions, take: (secrets: TlsSecrets) => void): () => void {
  let taken: TlsSecrets | null = null;
  const renew = (): void => {
    const found = options.secrets?.() ?? options;
    if (found !== taken) take(found);
    taken = found;
  };
  renew();
  return renew;
}

/** A connection's remote host, and a key that is the same for its TCP socket and for the TLS socket around it. */
function placeOf(socket: net.Socket): readonly [host: string, key: string] {
  return [socket.remoteAddress ?? "", `${socket.remotePort} ${socket.localAddress}`];
}

/** `server` never listens itself: it gets its connections from a TCP port, as `nodeStreams` has it. Handshakes belong to the listener. */
async function listen(
  server: tls.Server,
  address: TlsAddress,
  accept: (stream: ByteStream) => void,
  options: Listening,
): Promise<StreamListener> {
  const { maxHandshakes = HANDSHAKES_MAX, handshakeTimeoutMs = HANDSHAKE_TIMEOUT_MS } = options;
  /** Connections of a Unix socket have no address to be told apart by; only the timeout bounds them. */
  const pending = new PendingHandshakes<net.Socket>(maxHandshakes);
  server.on("secureConnection", (socket) => {
    const [remote, place] = [remoteOf(socket), placeOf(socket)];
    // Until a stream owns the socket, an error on it must not be an uncaught exception.
    socket.on("error", () => {});
    void authenticate(socket, options).then(([reason, commonName]) => {
      pending.delete(...place);
      if (reason === null) accept(new SocketStream(socket, remote, "secureConnect", commonName));
      else {
        options.handshakeFailed?.(remote, new Error(reason));
        socket.destroy();
      }
    });
  });
  server.on("tlsClientError", (error, socket) => {
    options.handshakeFailed?.(socket.remotePort === undefined ? "" : remoteOf(socket), handshakeError(error, socket));
    socket.destroy();
  });
  const track = (socket: net.Socket): void => {
    const place = placeOf(socket);
    const evicted = pending.add(...place, socket);
    socket.once("close", () => {
      if (pending.get(...place) === socket) pending.delete(...place);
    });
    if (evicted === null) return;
    options.handshakeEvicted?.(remoteOf(evicted), maxHandshakes);
    evicted.destroy();
  };
  const begin = (socket: net.Socket): void => {
    options.renew();
    server.emit("connection", socket);
  };
  const port = await listenSockets(address, (socket) => {
    if (address.path === undefined) track(socket);
    if (!address.alsoPlain) return begin(socket);
    whenSpoken(socket, handshakeTimeoutMs, (first) => {
      if (first === HANDSHAKE_RECORD) return begin(socket);
      pending.delete(...placeOf(socket));
      accept(new SocketStream(socket, remoteOf(socket), "connect"));
    });
  });
  return {
    address: port.address,
    async close() {
      await port.close();
      for (const socket of pending.all()) socket.destroy();
    },
  };
}

/** Why the client is rejected (null: it is accepted), and its certificate's common name. */
async function authenticate(
  socket: tls.TLSSocket,
  options: Listening,
): Promise<readonly [reason: string | null, commonName?: string | undefined]> {
  if (!options.requireClientCert) return [null];
  const certificate = socket.getPeerCertificate(true);
  if (certificate?.raw === undefined) return ["the client presented no certificate"];
  const reason = options.check(certificate);
  // As in etcd, a certificate without a common name still counts as a login, of no user.
  const commonName = commonNameOf(certificate) ?? "";
  const { checkAddress, handshakeTimeoutMs = HANDSHAKE_TIMEOUT_MS } = options;
  if (reason !== null || checkAddress === undefined || socket.remoteAddress === undefined) return [reason, commonName];
  let timer: NodeJS.Timeout | undefined;
  const timeout = new Promise<string>((resolve) => {
    timer = setTimeout(resolve, handshakeTimeoutMs, "the check of the client's address timed out").unref();
  });
  const checked = checkAddress(certificate.raw, socket.remoteAddress).catch((error: Error) => error.message);
  const mismatch = await Promise.race([checked, timeout]);
  clearTimeout(timer);
  return [mismatch ?? (socket.destroyed ? "the connection was closed during the handshake" : null), commonName];
}

/** `told` gets the first byte, which is still to be read, as is all that follows. Who says nothing in time is cut off. */
function whenSpoken(socket: net.Socket, timeoutMs: number, told: (first: number) => void): void {
  const timer = setTimeout(() => socket.destroy(), timeoutMs);
  socket.on("error", () => {}).once("close", () => clearTimeout(timer));
  socket.once("data", (bytes) => {
    clearTimeout(timer);
    socket.pause();
    socket.unshift(bytes);
    told(bytes[0] as number);
    if (bytes[0] !== HANDSHAKE_RECORD) socket.resume();
  });
}

/** What TCP's dialling does by options, and the limit that Node sets to handshakes of servers only. */
function whenDialled(socket: tls.TLSSocket, timeoutMs: number): void {
  socket.once("connect", () => {
    socket.setNoDelay(true);
    socket.setKeepAlive(true, KEEP_ALIVE_MS);
    const timer = setTimeout(() => socket.destroy(new Error("the TLS handshake took too long")), timeoutMs);
    socket.once("secureConnect", () => clearTimeout(timer));
    socket.once("close", () => clearTimeout(timer));
  });
}
