/** Which plans, endpoints and options may reach an external cluster. None of these tests sends a request. */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { exitCodeOf } from "../../../src/commands/shared/exit.ts";
import { type AccessOptions, accessOf } from "../../../src/harness/run/launch/access.ts";
import { loadPlanFile } from "../../../src/harness/run/plan-file.ts";
import { Workspace } from "../../support/faultline.ts";
import { CA, CLIENT, SERVER } from "../../support/tls.ts";

const place = new Workspace(
  "{ name: calm, phases: [{ name: a, closed: { concurrency: 1 }, duration: 1s, mix: { put: 1 } }] }",
);
after(() => place.remove());

function pem(name: string, text: string): string {
  const file = join(place.folder, `${name}.pem`);
  writeFileSync(file, text);
  return file;
}

test("incompatible plans, endpoints and options give a one-line error and exit code 64 before any request", async (t) => {
  const faulty = new Workspace();
  t.after(() => faulty.remove());
  // Even without its faults this plan compacts, which would discard the history of other clients' keys.
  const compacting = join(place.folder, "compacting.yaml");
  writeFileSync(compacting, readFileSync("workloads/kubernetes.yaml", "utf8").replace(/^faults:\n( .*\n)+/m, ""));
  const cases: readonly [plan: string, target: string | null, options: AccessOptions, line: RegExp][] = [
    [
      faulty.plan,
      "127.0.0.1:1",
      {},
      /^plan small cannot run against external endpoints: it uses partition, which requires members that/,
    ],
    [
      compacting,
      "127.0.0.1:1",
      {},
      /^plan kubernetes cannot run against external endpoints: it uses kubernetes, which .*; try a plan such as/,
    ],
    [place.plan, "10.255.255.1,127.0.0.1", {}, /^http:\/\/10\.255\.255\.1:2379 is not a loopback address; pass --yes /],
    [place.plan, "127.0.0.1.example.com", {}, /is not a loopback address; pass --yes to confirm/],
    [place.plan, null, { yes: true }, /^--yes requires an external cluster/],
    [place.plan, null, { cacert: "x.pem" }, /^--cacert requires an external cluster/],
    [place.plan, "127.0.0.1:1", { cacert: "x.pem" }, /^--cacert requires https endpoints/],
    [place.plan, "https://127.0.0.1:1", { cert: "x.pem" }, /^--cert and --key must be given together/],
    [place.plan, "https://127.0.0.1:1", { cacert: "nowhere.pem" }, /^--cacert nowhere\.pem: ENOENT/],
    [place.plan, "https://127.0.0.1:1", { cacert: place.plan }, /^--cacert .*: no PEM data found$/],
    [
      place.plan,
      "https://127.0.0.1:1",
      { cert: pem("cert", CLIENT.cert), key: pem("other", SERVER.key) },
      /^invalid --cacert, --cert or --key: /,
    ],
  ];
  const access = async (plan: string, endpoints: string | null, options: AccessOptions): Promise<unknown> => {
    const target = endpoints === null ? null : `endpoints=${endpoints}`;
    return accessOf(await loadPlanFile(plan, { target, seed: 1 }), options);
  };
  for (const [plan, target, options, line] of cases)
    await assert.rejects(
      access(plan, target, options),
      (error) => exitCodeOf(error) === 64 && line.test((error as Error).message),
      String(line),
    );
  for (const near of ["127.9.9.9:1", "localhost", "[0:0:0:0:0:0:0:1]:2"])
    assert.deepEqual(await access(place.plan, near, {}), { tls: {} });
  assert.deepEqual(await access(place.plan, "10.255.255.1", { yes: true }), { tls: {} });
  assert.deepEqual(await access("steady", "https://10.255.255.1", { yes: true, cacert: pem("ca", CA) }), {
    tls: { ca: CA },
  });
});
