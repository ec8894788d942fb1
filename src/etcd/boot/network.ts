/** Builds a member's client or peer network: TCP, plus TLS as configured by the flags. */

import { getCiphers } from "node:tls";
import { messageOf } from "../../base/error-message.ts";
import { nodeClock } from "../../env/node/clock.ts";
import { makeSelfSigned } from "../../env/node/self-signed.ts";
import { nodeStreams } from "../../env/node/streams.ts";
import { type TlsAddress, type TlsNetwork, type TlsOptions, tlsStreams } from "../../env/node/streams-tls.ts";
import { rateLimited } from "../../env/rate-limited-trace.ts";
import type { StreamNetwork } from "../../env/streams.ts";
import type { Trace } from "../../env/trace.ts";
import type { TlsConfig } from "../config/tls.ts";
import { EnvironmentError } from "./environment.ts";
import { peerAddressCheck } from "./peer-address.ts";
import { watchTlsFiles } from "./tls-files.ts";

/** An address from the flags. `secure` selects TLS. */
type Address = TlsAddress & { readonly secure?: boolean };

/** The TLS 1.3 suites, which are always enabled. As in Go, --cipher-suites applies only to older versions. */
const TLS13_SUITES = ["TLS_AES_128_GCM_SHA256", "TLS_AES_256_GCM_SHA384", "TLS_CHACHA20_POLY1305_SHA256"];

const REJECTIONS_PER_SECOND = 10;
const NOTICE_INTERVAL_MS = 10_000;

export interface Network extends StreamNetwork {
  listen(address: Address, accept: Parameters<StreamNetwork["listen"]>[1]): ReturnType<StreamNetwork["listen"]>;
  connect(address: Address): ReturnType<StreamNetwork["connect"]>;
}

/**
 * Returns a network that uses TLS for secure addresses and TCP otherwise. With a null `config` it has no certificate
 * and trusts Node's bundled CAs. Throws `EnvironmentError`.
 */
export function networkOf(config: TlsConfig | null, trace: Trace): Network {
  if (config !== null) prepare(config, trace);
  const options = config === null ? null : tlsOptions(config, trace);
  const listening = options === null ? null : secured(options.listening);
  // Without TLS flags it is made on demand, because parsing Node's bundled CAs takes 25 ms.
  let dialling = options === null ? null : secured(options.dialling);
  return {
    listen: (address, accept) =>
      (address.secure && listening !== null ? listening : nodeStreams).listen(address, accept),
    connect(address) {
      if (!address.secure) return nodeStreams.connect(address);
      dialling ??= secured({});
      return dialling.connect(address);
    },
  };
}

/** Validates the cipher suites and generates a self-signed certificate if requested. Throws `EnvironmentError`. */
function prepare({ certFile, keyFile, selfSigned, ciphers }: TlsConfig, trace: Trace): void {
  const known = getCiphers();
  const unknown = ciphers.find((suite) => !known.includes(suite.toLowerCase()));
  if (unknown !== undefined) throw new EnvironmentError(`--cipher-suites: unsupported cipher suite ${unknown}`);
  if (selfSigned === null) return;
  try {
    makeSelfSigned(certFile, keyFile, selfSigned);
  } catch (error) {
    throw new EnvironmentError(`cannot generate a self-signed certificate: ${messageOf(error)}`);
  }
  trace.warn("using a self-signed certificate: connections are encrypted but not authenticated", {
    "cert-file": certFile,
  });
}

/** Returns the TLS options for listeners and for outgoing connections. Throws `EnvironmentError`. */
function tlsOptions(
  config: TlsConfig,
  trace: Trace,
): { readonly listening: TlsOptions; readonly dialling: TlsOptions } {
  const { side, minVersion, maxVersion, requireClientCert, allowedNames, allowedHosts } = config;
  const { listening, dialling, revoked } = watchTlsFiles(config, trace);
  // Any host can trigger these log lines, so each kind has a separate rate limit: a flood of one must not hide the
  // others.
  const rejectedClient = rateLimited(trace, nodeClock, REJECTIONS_PER_SECOND, 1000);
  const rejectedServer = rateLimited(trace, nodeClock, 1, NOTICE_INTERVAL_MS);
  const evicted = rateLimited(trace, nodeClock, 1, NOTICE_INTERVAL_MS);
  const common: TlsOptions = {
    minVersion,
    maxVersion,
    ciphers: config.ciphers.length === 0 ? [] : [...new Set([...config.ciphers, ...TLS13_SUITES])],
    allowedNames,
    allowedHosts,
    ...(revoked !== null && { revoked }),
  };
  return {
    listening: {
      ...common,
      secrets: listening,
      requireClientCert,
      ...(config.checksAddress && { checkAddress: peerAddressCheck(nodeClock) }),
      handshakeFailed: (remote, error) => {
        // OpenSSL's full message is long, so log only its `reason` if there is one.
        const { reason = error.message } = error as { readonly reason?: string };
        rejectedClient.warn(`rejected connection on ${side} endpoint`, { "remote-addr": remote, error: reason });
      },
      handshakeEvicted: (remote, limit) =>
        evicted.warn(`too many pending TLS handshakes on ${side} endpoint: closing the oldest of the busiest host`, {
          "remote-addr": remote,
          limit,
        }),
    },
    dialling: {
      ...common,
      secrets: dialling,
      verifyServer: config.selfSigned === null,
      serverRejected: (remote, { message }) =>
        rejectedServer.warn("rejected the certificate of a dialled peer", { "remote-addr": remote, error: message }),
    },
  };
}

function secured(options: TlsOptions): TlsNetwork {
  try {
    return tlsStreams(options);
  } catch (error) {
    throw new EnvironmentError(`cannot set up TLS: ${messageOf(error)}`);
  }
}
