/** A short plan with mutual TLS and JSON Web Tokens, for processes and for containers. */
import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import type { Workspace } from "../../support/faultline.ts";

export const SECURE_PLAN = `
name: secure
seed: 1
members: 1
clientTls: mutual
flags: { bcrypt-cost: 4 }
clients: { users: 1, tokens: jwt, workers: 2, deadline: 5s }
phases:
  - { name: steady, open: { ratePerSecond: 40 }, duration: 2s, mix: { put: 2, get-linearizable: 1, connect: 1 } }
faults:
  - { kill: { member: n1 }, phase: steady, at: 1s, duration: 100ms }
`;

/** Runs the workspace's plan, and asserts that it passes, says how it ran, and leaves no key even with its data. */
export async function assertSecureRun(place: Workspace, ...args: readonly string[]): Promise<void> {
  const { code, stdout, stderr } = await place.run("--keep", ...args).ended;
  assert.equal(code, 0, stdout + stderr);
  const folder = place.runs().at(-1) as string;
  assert.ok(readFileSync(join(folder, "report.html"), "utf8").includes("mutual TLS, JWT"));
  const files = readdirSync(folder, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
  for (const { parentPath, name } of files)
    assert.ok(!readFileSync(join(parentPath, name)).includes("PRIVATE KEY"), name);
}

/** A target file's role that starts `server`, which takes etcd's flags, as a single member. */
export function secureRole(server: readonly string[]): object {
  return {
    name: "server",
    command: [
      ...server,
      "--data-dir={data}/store",
      "--listen-client-urls={scheme}://{client}",
      "--advertise-client-urls={scheme}://{client}",
      "--listen-peer-urls=http://{peer}",
    ],
    environment: { ETCD_TRUSTED_CA_FILE: "{tls.clientCa}" },
    argumentsFor: {
      tls: ["--cert-file={tls.cert}", "--key-file={tls.key}"],
      mutualTls: ["--client-cert-auth"],
      jwt: ["--auth-token=jwt,sign-method=RS256,priv-key={jwt.key},pub-key={jwt.publicKey}"],
    },
    health: "/health",
  };
}
