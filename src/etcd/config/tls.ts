/** Parses and validates the client and peer TLS flags. */
import { ConfigError } from "./flags.ts";
import type { Url } from "./url.ts";
import type { Values } from "./values.ts";

export interface TlsConfig {
  readonly side: "client" | "peer";
  /**
   * Set for auto-TLS: `certFile` and `keyFile` are generated at startup if missing, and outgoing connections do not
   * verify the server. Null if the user supplies the files.
   */
  readonly selfSigned: SelfSigned | null;
  readonly certFile: string;
  readonly keyFile: string;
  /** Certificate for outgoing connections. Defaults to `certFile`, as `dialKeyFile` does to `keyFile`. */
  readonly dialCertFile: string;
  readonly dialKeyFile: string;
  /** Path of the CA bundle, or null to use Node's bundled CAs. */
  readonly caFile: string | null;
  /** Whether incoming connections must present a certificate signed by a CA in `caFile`. */
  readonly requireClientCert: boolean;
  /**
   * Common names that the other end's certificate may have. `allowedHosts` does the same for SANs. Empty allows any.
   */
  readonly allowedNames: readonly string[];
  readonly allowedHosts: readonly string[];
  /** Whether a required certificate must also match the address that the connection comes from. */
  readonly checksAddress: boolean;
  /** Path of the certificate revocation list, if any. */
  readonly revokedFile: string | null;
  readonly minVersion: TlsVersion;
  readonly maxVersion: TlsVersion;
  /** Cipher suites by their OpenSSL names. Empty selects Node's defaults. */
  readonly ciphers: readonly string[];
}

interface SelfSigned {
  /** The certificate's subject alternative names. */
  readonly hosts: readonly string[];
  readonly years: number;
}

export type TlsVersion = "TLSv1.2" | "TLSv1.3";

const VERSIONS = { "": null, "TLS1.2": "TLSv1.2", "TLS1.3": "TLSv1.3" } as const;
type VersionName = keyof typeof VERSIONS;
const VERSION_NAMES = Object.keys(VERSIONS) as VersionName[];

/** Flags that imply TLS, and are therefore an error without an https listen URL. */
const TLS_FLAGS = {
  client: [
    "cert-file",
    "key-file",
    "trusted-ca-file",
    "client-cert-allowed-cn",
    "client-cert-allowed-hostname",
    "client-crl-file",
  ],
  peer: [
    "peer-cert-file",
    "peer-key-file",
    "peer-trusted-ca-file",
    "peer-client-cert-file",
    "peer-client-key-file",
    "peer-cert-allowed-cn",
    "peer-cert-allowed-hostname",
    "peer-crl-file",
  ],
} as const;

/** Returns the TLS settings for one side, or null if none of its listen `urls` uses TLS. Throws `ConfigError`. */
export function tlsConfig(
  values: Values,
  side: TlsConfig["side"],
  urls: readonly Url[],
  dataDir: string,
): TlsConfig | null {
  const prefix = side === "peer" ? "peer-" : "";
  const file = (flag: string): string => values.text(`${prefix}${flag}`, "");
  const secure = urls.find((url) => url.secure);
  const wantsCert = values.bool(`${prefix}client-cert-auth`, false);
  const switches = ["client-cert-auth", "auto-tls"].map((flag) => `${prefix}${flag}`);
  const tlsFlag = [...switches.filter((flag) => values.bool(flag, false)), ...TLS_FLAGS[side]].find((flag) =>
    values.text(flag, ""),
  );
  if (secure === undefined) {
    if (tlsFlag === undefined) return null;
    throw new ConfigError(`--${tlsFlag} requires an https:// URL in --listen-${side}-urls`);
  }
  const selfSigned = selfSignedFor(values, prefix, urls);
  const generated = (name: string): string => (selfSigned === null ? "" : `${dataDir}/fixtures/${side}/${name}.pem`);
  const [certFile, keyFile] = [file("cert-file") || generated("cert"), file("key-file") || generated("key")];
  const caFile = file("trusted-ca-file");
  if (certFile === "" || keyFile === "")
    throw new ConfigError(
      `"${secure.text}" requires --${prefix}cert-file and --${prefix}key-file, or --${prefix}auto-tls`,
    );
  const allowedNames = values.list(`${side}-cert-allowed-cn`);
  const allowedHosts = values.list(`${side}-cert-allowed-hostname`);
  const checksAddress = side === "peer" && !values.bool("peer-skip-client-san-verification", false);
  const revokedFile = values.text(`${side}-crl-file`, "") || null;
  const hasRules = revokedFile !== null || allowedNames.length + allowedHosts.length > 0;
  if (caFile === "" && (wantsCert || hasRules))
    throw new ConfigError(`--${prefix}trusted-ca-file is required to verify certificates`);
  return {
    side,
    selfSigned,
    revokedFile,
    certFile,
    keyFile,
    checksAddress,
    ...dialling(values, side, { certFile, keyFile }),
    caFile: caFile || null,
    // As in etcd, setting a CA bundle implies that client certificates are required.
    requireClientCert: caFile !== "",
    allowedNames,
    allowedHosts,
    ...versions(values),
    ciphers: cipherSuites(values),
  };
}

/** Returns the auto-TLS settings, or null if auto-TLS is off or certificate files are given. */
function selfSignedFor(values: Values, prefix: string, urls: readonly Url[]): SelfSigned | null {
  const isNamed = values.text(`${prefix}cert-file`, "") !== "" || values.text(`${prefix}key-file`, "") !== "";
  if (!values.bool(`${prefix}auto-tls`, false) || isNamed) return null;
  const hosts = urls.filter(({ path }) => path === undefined).map(({ host }) => host);
  return { hosts: [...new Set(hosts)], years: values.positiveOrDefault("self-signed-cert-validity", 1) };
}

function dialling(
  values: Values,
  side: "client" | "peer",
  own: Pick<TlsConfig, "certFile" | "keyFile">,
): Pick<TlsConfig, "dialCertFile" | "dialKeyFile"> {
  const [cert, key] = ["peer-client-cert-file", "peer-client-key-file"].map((flag) => values.text(flag, ""));
  if (!cert !== !key) throw new ConfigError("--peer-client-cert-file and --peer-client-key-file must be set together");
  const isOwn = side === "client" || !cert || !key;
  return isOwn ? { dialCertFile: own.certFile, dialKeyFile: own.keyFile } : { dialCertFile: cert, dialKeyFile: key };
}

function versions(values: Values): Pick<TlsConfig, "minVersion" | "maxVersion"> {
  const minVersion = VERSIONS[values.oneOf("tls-min-version", VERSION_NAMES, "")] ?? "TLSv1.2";
  const maxVersion = VERSIONS[values.oneOf("tls-max-version", VERSION_NAMES, "")] ?? "TLSv1.3";
  if (minVersion > maxVersion) throw new ConfigError("--tls-min-version must not be above --tls-max-version");
  return { minVersion, maxVersion };
}

/**
 * Drops the RC4 and 3DES suites, which Go supports and Node does not. That only narrows the list. If nothing would
 * remain, they are kept so that startup fails.
 */
function cipherSuites(values: Values): readonly string[] {
  const named = values.list("cipher-suites");
  const usable = named.filter((suite) => !/_WITH_(RC4_128|3DES_EDE_CBC)_SHA$/.test(suite));
  return (usable.length > 0 ? usable : named).map(opensslName);
}

/**
 * Converts an IANA suite name, as used by Go (TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256), to OpenSSL's. TLS 1.3 suites have
 * the same name in both.
 */
function opensslName(suite: string): string {
  const match = /^TLS_(?:(.+)_)?WITH_(.+)$/s.exec(suite);
  if (match === null) return suite;
  const exchange = match[1] === "RSA" ? "" : `${match[1]}-`;
  const cipher = (match[2] as string)
    .replace(/^AES_(128|256)_/, "AES$1_")
    .replace("_CBC", "")
    .replace(/^CHACHA20_POLY1305_SHA256$/, "CHACHA20_POLY1305");
  return `${exchange}${cipher}`.replaceAll("_", "-");
}
