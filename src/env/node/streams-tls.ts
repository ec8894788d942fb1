/** TLS over TCP as a `StreamNetwork`: listeners with client authentication, and dialling. */
import { constants, X509Certificate } from "node:crypto";
import { statSync } from "node:fs";
import net from "node:net";
import tls from "node:tls";
import { assert } from "../../base/assert.ts";
import { authority } from "../../base/authority.ts";
import type { ByteStream, StreamAddress, StreamListener, StreamNetwork } from "../streams.ts";
import { dial } from "./dial.ts";
import { commonNameOf, handshakeError, type PeerRules, whyRejected } from "./peer-certificates.ts";
import { readKeyPair, readPemFile, trustOnly } from "./pem.ts";
import { PendingHandshakes } from "./pending-handshakes.ts";
import {
  HIGH_WATER_MARK_BYTES,
  KEEP_ALIVE_MS,
  listenSockets,
  remoteIpOf,
  remoteOf,
  SocketStream,
  socketAddress,
} from "./socket-stream.ts";

/** Key material in PEM. */
export interface TlsSecrets {
  /** The private key. Required for listeners; clients need it for servers that require a client certificate. */
  readonly key?: string;
  /** The certificate, followed by its intermediate CAs, if any. */
  readonly cert?: string;
  /** The CA bundle: at least one certificate, root or intermediate. Default: Node's public CAs. */
  readonly ca?: string;
}

/** The `PeerRules` apply to the clients of a listener and to dialled servers alike. */
export interface TlsOptions extends TlsSecrets, PeerRules {
  /** Called before each connection; return a new object to rotate the secrets. Default: they never change. */
  readonly secrets?: () => TlsSecrets;
  /**
   * The files that `cert` and `key` were read from. They are read again before each connection, so that a renewed
   * certificate is used. Unlike `secrets`, this can be sent to another thread.
   */
  readonly keyPairFiles?: { readonly cert: string; readonly key: string };
  /** The allowed TLS versions. Default: TLSv1.2 up to the newest version. */
  readonly minVersion?: tls.SecureVersion;
  readonly maxVersion?: tls.SecureVersion;
  /** Cipher suites by their OpenSSL names. Default (also if empty): Node's. */
  readonly ciphers?: readonly string[];
  /** Clients: the name to send as SNI and to verify the server's certificate against. Default: the dialled host. */
  readonly serverName?: string;
  /** Clients: false skips all verification of the server. Default true. */
  readonly verifyServer?: boolean;
  /** Clients: called when a server's certificate fails the `PeerRules`. */
  readonly serverRejected?: (remote: string, error: Error) => void;
  /** Timeout from the TCP connection to the end of the handshake. Default: 10 s. */
  readonly handshakeTimeoutMs?: number;
  /** Listeners: accept only clients with a certificate that chains to `ca`. */
  readonly requireClientCert?: boolean;
  /**
   * Listeners: a final check of a verified certificate (DER) against the client's IP address. Resolves to the reason
   * for rejecting the client, or null. Counts as part of the handshake.
   */
  readonly checkAddress?: (certificate: Uint8Array, address: string) => Promise<string | null>;
  /** Listeners: pending handshakes per TCP port; beyond that, older ones are evicted. Default 1,000. */
  readonly maxHandshakes?: number;
  /** Listeners: called when a pending handshake is closed because `maxHandshakes` was reached. */
  readonly handshakeEvicted?: (remote: string, limit: number) => void;
  /** Listeners: called when a handshake fails. `remote` is "" if the peer had already disconnected. */
  readonly handshakeFailed?: (remote: string, error: Error) => void;
}

const VERSION_MIN = "TLSv1.2";
const HANDSHAKE_TIMEOUT_MS = 10_000;
const HANDSHAKES_MAX = 1_000;

/** With `alsoPlain`, the listener also accepts plaintext connections, detected by their first byte. */
export type TlsAddress = StreamAddress & { readonly alsoPlain?: boolean };

export interface TlsNetwork extends StreamNetwork {
  listen(address: TlsAddress, accept: (stream: ByteStream) => void): Promise<StreamListener>;
}

/** Why a verified certificate is rejected; null when it is accepted. */
type Check = (socket: tls.TLSSocket, certificate: tls.PeerCertificate) => string | null;

interface Listening extends TlsOptions {
  /** Installs the current secrets in the server. */
  readonly renew: () => void;
  readonly check: Check;
}

const DIALLING = {
  ALPNProtocols: ["h2"],
  highWaterMark: HIGH_WATER_MARK_BYTES,
  noDelay: true,
  keepAlive: true,
  keepAliveInitialDelay: KEEP_ALIVE_MS,
};

/** The first byte of a TLS connection (RFC 8446, section 5.1). No text protocol starts with it. */
const HANDSHAKE_RECORD = 22;

/**
 * TLS over TCP for HTTP/2 servers and clients. A listener negotiates "h2" or "http/1.1" (ALPN, RFC 7301), serves
 * clients that offer no protocol and rejects those that offer only others; the protocol is later detected from the
 * first bytes, not from ALPN. It yields a stream after the handshake. A dialled stream is `connected` once the server
 * is verified, and reports a failed handshake through `closed(error)`. Throws if a key or certificate is malformed, or
 * `ca` holds no certificate.
 */
export function tlsStreams(options: TlsOptions): TlsNetwork {
  /** Shared by all dialled connections: parsing the CA bundle for each would cost more than the handshake. */
  let context: tls.SecureContext;
  /** The parsed CA bundle, needed only for the revocation check. */
  let anchors: readonly X509Certificate[] = [];
  const renew = renewal(options, (secrets) => {
    context = tls.createSecureContext(contextOptions(options, secrets));
    if (options.revoked && secrets.ca) anchors = trustOnly(secrets.ca).ca.map((pem) => new X509Certificate(pem));
  });
  const check: Check = (socket, certificate) => {
    renew();
    return whyRejected(socket, certificate, anchors, options);
  };
  const open = (address: StreamAddress): tls.TLSSocket => {
    // SNI must not be an IP address. The certificate is still verified against it.
    const announced = net.isIP(address.host) === 0 ? address.host : "";
    const socket: tls.TLSSocket = tls.connect({
      ...socketAddress(address),
      secureContext: context,
      servername: options.serverName ?? announced,
      rejectUnauthorized: options.verifyServer ?? true,
      checkServerIdentity(dialled, certificate) {
        // Without SNI, Node would verify the IP address that a name was resolved to.
        const mismatch = tls.checkServerIdentity(options.serverName || announced || dialled, certificate);
        if (mismatch !== undefined || options.verifyServer === false) return mismatch;
        const reason = check(socket, certificate);
        if (reason === null) return undefined;
        const error = new Error(reason);
        options.serverRejected?.(authority(address.host, address.port), error);
        return error;
      },
      ...DIALLING,
    });
    omitIssuers(socket);
    limitHandshake(socket, options.handshakeTimeoutMs ?? HANDSHAKE_TIMEOUT_MS);
    return socket;
  };
  return {
    listen(address, accept) {
      const { key, cert, ca } = options.secrets?.() ?? options;
      assert(key !== undefined && cert !== undefined, "a TLS listener has a key and a certificate");
      const requestCert = options.requireClientCert ?? false;
      assert(!requestCert || ca !== undefined, "client authentication needs a CA bundle");
      const server = tls.createServer({
        requestCert,
        rejectUnauthorized: requestCert,
        ALPNProtocols: ["h2", "http/1.1"],
        handshakeTimeout: options.handshakeTimeoutMs ?? HANDSHAKE_TIMEOUT_MS,
      });
      const renewServer = renewal(options, (secrets) => setContext(server, options, secrets));
      return listen(server, address, accept, { ...options, renew: renewServer, check });
    },

    connect(address, choice) {
      renew();
      return dial({ open, connectEvent: "secureConnect" }, address, choice);
    },
  };
}

/**
 * Node's options for a secure context, also for its HTTPS client. Throws when `ca` holds no certificate, or a malformed
 * one.
 */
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
    // A resumed session skips chain verification, so it would outlive the certificate's expiry. Without tickets nothing
    // is resumed: Node keeps no session cache.
    secureOptions: options.requireClientCert ? constants.SSL_OP_NO_TICKET : 0,
  };
  server.setSecureContext(context);
  // Set Node's private `_sharedCreds`, because `setSecureContext` drops `allowPartialTrustChain`, and a server has no
  // public way to take a ready context. If Node removes the field, the context set above still applies, which is
  // stricter: it needs the root CA.
  Object.assign(server, { _sharedCreds: tls.createSecureContext(context) });
}

/** Returns a function for the secrets of the next connection. It returns a new object whenever they have changed. */
export function renewedSecrets(options: TlsOptions): () => TlsSecrets {
  const { secrets, keyPairFiles: files } = options;
  if (secrets !== undefined || files === undefined) return secrets ?? (() => options);
  let last: TlsSecrets = options;
  return () => {
    try {
      // A pipe gives its content only once, and opening it again may block.
      if (!statSync(files.cert).isFile() || !statSync(files.key).isFile()) return last;
      if (readPemFile(files.cert) !== last.cert || readPemFile(files.key) !== last.key)
        last = { ...last, ...readKeyPair(files.cert, files.key) };
    } catch {
      // A renewal replaces the two files one after the other, so the last pair serves until they match again.
    }
    return last;
  };
}

/** Returns a function for the secure context of the next connection, for Node's own clients. */
export function renewedContext(options: TlsOptions): () => tls.SecureContext {
  let context: tls.SecureContext;
  const renew = renewal(options, (secrets) => {
    context = tls.createSecureContext(contextOptions(options, secrets));
  });
  return () => {
    renew();
    return context;
  };
}

/** Calls `install` with the secrets now, and returns a function that calls it again if they have changed. */
function renewal(options: TlsOptions, install: (secrets: TlsSecrets) => void): () => void {
  const current = renewedSecrets(options);
  let installed: TlsSecrets | null = null;
  const renew = (): void => {
    const found = current();
    if (found !== installed) install(found);
    installed = found;
  };
  renew();
  return renew;
}

/** A connection's remote host, and a key that is the same for its TCP socket and for the TLS socket around it. */
function connectionKey(socket: net.Socket): readonly [host: string, key: string] {
  return [socket.remoteAddress ?? "", `${socket.remotePort} ${socket.localAddress}`];
}

/**
 * Listens on a plain socket, tracks the pending handshakes, and feeds the connections to the TLS `server`, which does
 * not listen itself.
 */
async function listen(
  server: tls.Server,
  address: TlsAddress,
  accept: (stream: ByteStream) => void,
  options: Listening,
): Promise<StreamListener> {
  const { maxHandshakes = HANDSHAKES_MAX, handshakeTimeoutMs = HANDSHAKE_TIMEOUT_MS } = options;
  /** TCP only: Unix socket connections have no address to group by, so only the handshake timeout bounds them. */
  const pending = new PendingHandshakes<net.Socket>(maxHandshakes);
  server.on("secureConnection", (socket) => {
    const [remote, key] = [remoteOf(socket), connectionKey(socket)];
    // Until a stream owns the socket, an error on it must not be an uncaught exception.
    socket.on("error", () => {});
    void authenticate(socket, options).then(([reason, commonName]) => {
      pending.delete(...key);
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
    const key = connectionKey(socket);
    const evicted = pending.add(...key, socket);
    socket.once("close", () => {
      if (pending.get(...key) === socket) pending.delete(...key);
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
    peekFirstByte(socket, handshakeTimeoutMs, (first) => {
      if (first === HANDSHAKE_RECORD) return begin(socket);
      pending.delete(...connectionKey(socket));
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
  const certificate = socket.getPeerCertificate();
  if (certificate?.raw === undefined) return ["the client presented no certificate"];
  const reason = options.check(socket, certificate);
  // As in etcd, a certificate without a common name still authenticates, with an empty user name.
  const commonName = commonNameOf(certificate) ?? "";
  const { checkAddress, handshakeTimeoutMs = HANDSHAKE_TIMEOUT_MS } = options;
  const ip = remoteIpOf(socket);
  if (reason !== null || checkAddress === undefined || ip === undefined) return [reason, commonName];
  let timer: NodeJS.Timeout | undefined;
  const timeout = new Promise<string>((resolve) => {
    timer = setTimeout(resolve, handshakeTimeoutMs, "the check of the client's address timed out").unref();
  });
  const checked = checkAddress(certificate.raw, ip).catch((error: Error) => error.message);
  const mismatch = await Promise.race([checked, timeout]);
  clearTimeout(timer);
  return [mismatch ?? (socket.destroyed ? "the connection was closed during the handshake" : null), commonName];
}

/**
 * Passes the first byte to `onByte` without consuming it. Destroys the socket if nothing arrives within `timeoutMs`.
 */
function peekFirstByte(socket: net.Socket, timeoutMs: number, onByte: (first: number) => void): void {
  const timer = setTimeout(() => socket.destroy(), timeoutMs);
  socket.on("error", () => {}).once("close", () => clearTimeout(timer));
  socket.once("data", (bytes) => {
    clearTimeout(timer);
    socket.pause();
    socket.unshift(bytes);
    onByte(bytes[0] as number);
    if (bytes[0] !== HANDSHAKE_RECORD) socket.resume();
  });
}

/**
 * Keeps Node from decoding the server's whole chain for `checkServerIdentity`, which takes over a tenth of a
 * handshake's CPU time. Node has no option for that.
 */
function omitIssuers(socket: tls.TLSSocket): void {
  Object.assign(socket, { getPeerCertificate: socket.getPeerCertificate.bind(socket, false) });
}

/** Gives a dialled socket a handshake timeout, which Node has only for servers. */
function limitHandshake(socket: tls.TLSSocket, timeoutMs: number): void {
  socket.once("connect", () => {
    const timer = setTimeout(() => socket.destroy(new Error("the TLS handshake timed out")), timeoutMs);
    socket.once("secureConnect", () => clearTimeout(timer));
    socket.once("close", () => clearTimeout(timer));
  });
}
