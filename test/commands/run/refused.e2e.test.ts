/** Tests that a run whose every request is too large for the store is inconclusive, and reports that reason first. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { LINEARIZABLE } from "../../../src/harness/checks/linearizable.ts";
import { DOUBTS } from "../../../src/harness/model/doubts.ts";
import { readVerdict } from "../../../src/harness/stored/run-files.ts";
import { freePorts, ServerProcess } from "../../support/etcd-server.ts";
import { Workspace } from "../../support/faultline.ts";
import { assertShows } from "../../support/shown.ts";

const place = new Workspace(`
name: refused
seed: 7
keys: { prefix: t/, count: 16, valueBytes: 4000 }
clients: { connectionsPerMember: 1, deadline: 1s }
phases:
  - { name: only, open: { ratePerSecond: 100 }, duration: 1s, mix: { put: 1 } }
checks: [linearizable]
`);
after(() => place.remove());

test("puts that are too large are inconclusive, with the reason in the head of the terminal and of the report", async (t) => {
  const [clientPort] = (await freePorts(t, 1)) as [number];
  const server = new ServerProcess(t, { clientPort, flags: ["--max-request-bytes=2000"] });
  server.start();
  await server.ready();
  const { code, stdout } = await place.run("--target", `endpoints=127.0.0.1:${clientPort}`, "--verbose").ended;
  assert.equal(code, 3, stdout);
  const [head = "", title = ""] = /^(VERDICT [^\n]*).*/ms.exec(stdout) ?? [];
  const { outcome, silentPhases, checks } = readVerdict(place.runs()[0]);
  const { summary } = outcome.reasons.find(({ cause }) => cause === "request-limit") ?? assert.fail(stdout);

  assertShows(summary, "max-request-bytes", "100 %", "request is too large");
  assertShows(title, "INCONCLUSIVE", summary);
  assert.deepEqual(
    silentPhases.map(({ phase, answered }) => [phase, answered]),
    [["only", 0]],
  );
  assert.match(head, /^ {2}WARNING .*"only".*request is too large/m);
  assert.deepEqual([checks[0].verdict, checks[0].cause], ["unknown", "nothing-to-check"]);
  assertShows(stdout, LINEARIZABLE.whenEmpty, DOUBTS["request-limit"].advice);
  const page = readFileSync(join(place.runs()[0] as string, "report.html"), "utf8");
  assert.ok(page.includes("request is too large"));
  assert.ok(page.indexOf("request is too large") < page.indexOf('class="tiles"'));
});
