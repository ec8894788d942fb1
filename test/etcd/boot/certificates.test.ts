/** Tests self-signed certificate generation and the parsing of revocation lists. */
import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { normalizeSerial } from "../../../src/env/node/peer-certificates.ts";
import { makeSelfSigned } from "../../../src/env/node/self-signed.ts";
import { revokedSerials } from "../../../src/etcd/boot/revocations.ts";
import { temporaryFolder } from "../../support/resources.ts";
import { CA, CLIENT, REVOKED_FILE, SERVER } from "../../support/tls.ts";

test("a DER revocation list yields the revoked serial numbers", () => {
  const revoked = revokedSerials(readFileSync(REVOKED_FILE));
  const isRevoked = (cert: string): boolean => revoked.has(normalizeSerial(new X509Certificate(cert).serialNumber));
  assert.equal(revoked.size, 1);
  assert.deepEqual([CLIENT.cert, SERVER.cert].map(isRevoked), [true, false]);
  assert.throws(() => revokedSerials(Buffer.from(CA)), /not a certificate revocation list/);
  for (const nonsense of ["", "nonsense", "0\x03abc"])
    assert.throws(() => revokedSerials(Buffer.from(nonsense)), Error);
});

test("a self-signed certificate lists its hosts, and is generated only once", (context) => {
  const folder = temporaryFolder(context);
  const [cert, key] = [join(folder, "fixtures", "cert.pem"), join(folder, "fixtures", "key.pem")] as const;
  makeSelfSigned(cert, key, { hosts: ["127.0.0.1", "fd00::12:ff", "localhost"], years: 30 });
  const text = readFileSync(cert, "utf8");
  const made = new X509Certificate(text);
  assert.equal(made.subjectAltName, "IP Address:127.0.0.1, IP Address:FD00:0:0:0:0:0:12:FF, DNS:localhost");
  assert.ok(made.verify(made.publicKey), "self-signed");
  assert.ok(made.ca && made.checkHost("localhost") === "localhost" && made.checkIP("127.0.0.1") === "127.0.0.1");
  const years = (Date.parse(made.validTo) - Date.parse(made.validFrom)) / (365 * 24 * 3_600_000);
  assert.equal(years, 30, "also beyond 2049, where GeneralizedTime is used");
  assert.equal(statSync(key).mode & 0o777, 0o600);
  makeSelfSigned(cert, key, { hosts: [], years: 1 });
  assert.equal(readFileSync(cert, "utf8"), text);
});
