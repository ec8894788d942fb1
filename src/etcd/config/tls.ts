/** What the flags say of TLS: which files prove who this member is, and whom it believes. */
import { ConfigError } from "./flags.ts";
import type { Url } from "./url.ts";
import type { Values } from "./values.ts";

export interface TlsConfig {
  readonly side: "client" | "peer";
  /** The first two files are made at the start, unless they are there; who dials believes any such member. Null: somebody brings them. */
  readonly selfSigned: SelfSigned | null;
  readonly certFile: string;
  readonly keyFile: string;
  /** With what this member dials; the same files unless others are named. */
  readonly dialCertFile: string;
  readonly dialKeyFile: string;
  /** Null: the authorities that Node brings along. */
  readonly caFile: string | null;
  /** Who dials must have a certificate of `caFile`'s. */
  readonly requireClientCert: boolean;
  /** That certificate must be of one of these common names, or hosts. Empty: of any. */
  readonly allowedNames: readonly string[];
  readonly allowedHosts: readonly string[];
  /** What follows when a certificate does not name the address that it comes from. */
  readonly addressCheck: "skip" | "warn" | "enforce";
  /** Null: nobody's certificate was revoked. */
  readonly revokedFile: string | null;
  readonly minVersion: TlsVersion;
  readonly maxVersion: TlsVersion;
  /** By OpenSSL's names. Empty: those that Node prefers. */
  readonly ciphers: readonly string[];
}

export interface SelfSigned {
  /** Whom the certificate names. */
  readonly hosts: readonly string[];
  readonly years: number;
}

export type TlsVersion = "TLSv1.2" | "TLSv1.3";

const VERSIONS = { "": null, "TLS1.2": "TLSv1.2", "TLS1.3": "TLSv1.3" } as const;
type VersionName = keyof typeof VERSIONS;
const VERSION_NAMES = Object.keys(VERSIONS) as VersionName[];

/** Each of these asks for TLS at that side. */
const ASKING = {
  client: [
    "cert-file",
    "key-file",
    "trusted-ca-file",
    "client-cert-allowed-cn",
    "client-cert-allowed-hostname",
    "client-crl-file",
  ],
  peer: [
    ...["peer-cert-file", "peer-key-file", "peer-trusted-ca-file", "peer-client-cert-file", "peer-client-key-file"],
    ...["peer-cert-allowed-cn", "peer-cert-allowed-hostname", "peer-crl-file"],
  ],
} as const;

/** `urls`: where that side is listened for. Null: nobody speaks TLS there. */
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
  if (side === "peer") switches.push("peer-enforce-client-san-verification");
  const asking = [...switches.filter((flag) => values.bool(flag, false)), ...ASKING[side]].find((flag) =>
    values.text(flag, ""),
  );
  if (secure === undefined) {
    if (asking === undefined) return null;
    throw new ConfigError(`--${asking} asks for TLS: no URL of --listen-${side}-urls begins with https://`);
  }
  const selfSigned = selfSignedFor(values, prefix, urls);
  const made = (name: string): string => (selfSigned === null ? "" : `${dataDir}/fixtures/${side}/${name}.pem`);
  const [certFile, keyFile] = [file("cert-file") || made("cert"), file("key-file") || made("key")];
  const caFile = file("trusted-ca-file");
  if (certFile === "" || keyFile === "")
    throw new ConfigError(
      `"${secure.text}" needs --${prefix}cert-file and --${prefix}key-file, or --${prefix}auto-tls`,
    );
  const allowedNames = values.list(`${side}-cert-allowed-cn`);
  const allowedHosts = values.list(`${side}-cert-allowed-hostname`);
  const addressCheck = side === "peer" ? peerAddressCheck(values) : "skip";
  const revokedFile = values.text(`${side}-crl-file`, "") || null;
  const hasRules = revokedFile !== null || allowedNames.length + allowedHosts.length > 0 || addressCheck === "enforce";
  if (caFile === "" && (wantsCert || hasRules))
    throw new ConfigError(`only --${prefix}trusted-ca-file says whose certificates count`);
  return {
    side,
    selfSigned,
    revokedFile,
    certFile,
    keyFile,
    addressCheck,
    ...dialling(values, side, { certFile, keyFile }),
    caFile: caFile || null,
    // As in etcd: whoever names an authority wants certificates.
    requireClientCert: caFile !== "",
    allowedNames,
    allowedHosts,
    ...versions(values),
    ciphers: cipherSuites(values),
  };
}

function peerAddressCheck(values: Values): TlsConfig["addressCheck"] {
  const [skip, enforce] = ["peer-skip-client-san-verification", "peer-enforce-client-san-verification"] as const;
  if (!values.bool(enforce, false)) return values.bool(skip, false) ? "skip" : "warn";
  if (values.bool(skip, false)) throw new ConfigError(`--${skip} and --${enforce} exclude each other: choose one`);
  return "enforce";
}

/** Null: files are named, or nobody asks for it. */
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
  if (!cert !== !key) throw new ConfigError("--peer-client-cert-file and --peer-client-key-file go together");
  const isOwn = side === "client" || !cert || !key;
  return isOwn ? { dialCertFile: own.certFile, dialKeyFile: own.keyFile } : { dialCertFile: cert, dialKeyFile: key };
}

function versions(values: Values): Pick<TlsConfig, "minVersion" | "maxVersion"> {
  const minVersion = VERSIONS[values.oneOf("tls-min-version", VERSION_NAMES, "")] ?? "TLSv1.2";
  const maxVersion = VERSIONS[values.oneOf("tls-max-version", VERSION_NAMES, "")] ?? "TLSv1.3";
  if (minVersion > maxVersion) throw new ConfigError("--tls-min-version is above --tls-max-version");
  return { minVersion, maxVersion };
}

/** Go still knows RC4 and 3DES, and Node does not. Leaving them out only narrows the list, unless nothing would remain. */
function cipherSuites(values: Values): readonly string[] {
  const named = values.list("cipher-suites");
  const usable = named.filter((suite) => !/_WITH_(RC4_128|3DES_EDE_CBC)_SHA$/.test(suite));
  return (usable.length > 0 ? usable : named).map(opensslName);
}

/** Go names suites as the standards do: TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256. TLS 1.3's have one name everywhere. */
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
