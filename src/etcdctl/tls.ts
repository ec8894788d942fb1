/** The TLS flags. */
import { Option } from "commander";
import { badArguments } from "./errors.ts";

/** Each text is "" if its flag was not given. */
export interface TlsFlags {
  readonly cacert: string;
  readonly cert: string;
  readonly key: string;
  /** Skips verification of the server's certificate. */
  readonly skipVerify: boolean;
  /** The name to verify the server's certificate against, instead of the endpoint's host. */
  readonly serverName: string;
}

export const DEFAULT_TLS: TlsFlags = { cacert: "", cert: "", key: "", skipVerify: false, serverName: "" };

export const TLS_OPTIONS: readonly Option[] = [
  new Option("--cacert <file>", "verify certificates of TLS-enabled secure servers using this CA bundle"),
  new Option("--cert <file>", "identify secure client using this TLS certificate file"),
  new Option("--key <file>", "identify secure client using this TLS key file"),
  new Option("--insecure-skip-tls-verify", "skip server certificate verification"),
  new Option("--insecure-transport", "disable transport security for client connections").default(true),
];

/** Returns `flags`, or null if none of them asks for TLS. Throws CommandError for half a key pair. */
export function tlsFlags(flags: TlsFlags, insecureTransport: boolean): TlsFlags | null {
  const { cert, key } = flags;
  if (!cert !== !key) throw badArguments(`KeyFile and CertFile must both be present[key: ${key}, cert: ${cert}]`);
  return !insecureTransport || Object.values(flags).some(Boolean) ? flags : null;
}
