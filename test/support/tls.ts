/** Certificates for 127.0.0.1 and localhost, made by test/support/tls/make.sh. */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { PACKAGE_FOLDER } from "../../src/harness/host/package.ts";

const FOLDER = join(PACKAGE_FOLDER, "test/support/tls");

export interface KeyPair {
  readonly key: string;
  readonly cert: string;
}

/** The CA that signed SERVER, CLIENT and EXPIRED. */
export const CA: string = read("ca");
export const SERVER: KeyPair = { key: read("server-key"), cert: read("server") };
export const CLIENT: KeyPair = { key: read("client-key"), cert: read("client") };
/** A self-signed certificate with the same host names as SERVER. */
export const UNTRUSTED: KeyPair = { key: read("untrusted-key"), cert: read("untrusted") };

/** A client certificate signed by the CA and valid only during 2020. */
export const EXPIRED: KeyPair = { key: read("expired-key"), cert: read("expired") };
/** An expired CRL, in DER, in which the CA revokes CLIENT. */
export const REVOKED_FILE: string = join(FOLDER, "revoked.crl");

/** Returns the path of a fixture, such as "ca", "server" or "server-key". */
export function pemFile(name: string): string {
  return join(FOLDER, `${name}.pem`);
}

function read(name: string): string {
  return readFileSync(pemFile(name), "utf8");
}
