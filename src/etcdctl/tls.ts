/** The global TLS flags. */
import { Option } from "commander";
import { badArguments } from "./errors.ts";

/** File paths; "" if the flag was not given. */
export interface TlsFlags {
  readonly cacert: string;
  readonly cert: string;
  readonly key: string;
  /** Skips verification of the server's certificate. */
  readonly skipVerify: boolean;
}

export const TLS_OPTIONS: readonly Option[] = [
  new Option("--cacert <file>", "verify certificates of TLS-enabled secure servers using this CA bundle").default(""),
  new Option("--cert <file>", "identify secure client using this TLS certificate file").default(""),
  new Option("--key <file>", "identify secure client using this TLS key file").default(""),
  new Option("--insecure-skip-tls-verify", "skip server certificate verification"),
  new Option("--insecure-transport", "disable transport security for client connections (default: true)"),
  new Option("--no-insecure-transport").hideHelp(),
];

/** `read` returns a flag's value by its long name. Returns null if no flag asks for TLS. */
export function tlsFlags(read: (name: string) => unknown): TlsFlags | null {
  const [cacert, cert, key] = ["cacert", "cert", "key"].map((name) => String(read(name))) as [string, string, string];
  if (!cert !== !key) throw badArguments(`KeyFile and CertFile must both be present[key: ${key}, cert: ${cert}]`);
  const skipVerify = isTrue(read("insecure-skip-tls-verify"));
  const isWanted = cacert !== "" || cert !== "" || skipVerify || String(read("insecure-transport")) === "false";
  return isWanted ? { cacert, cert, key, skipVerify } : null;
}

function isTrue(value: unknown): boolean {
  return String(value) === "true";
}
