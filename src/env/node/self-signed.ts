/** Generates the key and self-signed certificate for --auto-tls and --peer-auto-tls. */
import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { nodeClock } from "./clock.ts";
import { issue, YEAR_MS } from "./pki.ts";

/**
 * Writes a key and a self-signed certificate unless the files exist: as in etcd, later starts reuse them. Throws file
 * system errors.
 */
export function makeSelfSigned(
  certFile: string,
  keyFile: string,
  { hosts, years }: { readonly hosts: readonly string[]; readonly years: number },
): void {
  if (existsSync(certFile) && existsSync(keyFile)) return;
  mkdirSync(dirname(certFile), { recursive: true, mode: 0o700 });
  const startsMs = nodeClock.wallMs();
  const { cert, key } = issue("", { hosts, startsMs, expiresMs: startsMs + years * YEAR_MS });
  writeFileSync(keyFile, key, { mode: 0o600 });
  writeFileSync(certFile, cert);
}
