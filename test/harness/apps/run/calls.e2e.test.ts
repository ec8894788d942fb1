/** A real run measures the calls and the view of an application that does not leave a frozen member. */
import { deepEqual, equal, match } from "node:assert/strict";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { readVerdict } from "../../../../src/harness/stored/run-files.ts";
import { faultline, Workspace } from "../../../support/faultline.ts";

/** Watches and reads through n2 alone. It gives a read up after 700 ms, and begins when its watch has an event. */
const CLIENT = `
const post = (path, body, signal) =>
  fetch(process.env.ETCD_ENDPOINTS.split(",")[1] + path, { method: "POST", body: JSON.stringify(body), signal });
const read = () => post("/v3/kv/range", { key: btoa("k/") }, AbortSignal.timeout(700)).then((r) => r.text(), () => null);
const watch = await post("/v3/watch", { create_request: { key: btoa("k/"), range_end: btoa("k0"), start_revision: 1 } });
setInterval(read, 50);
for await (const line of require("node:readline").createInterface(require("node:stream").Readable.fromWeb(watch.body)))
  for (const { kv } of JSON.parse(line).result?.events ?? []) console.log("put", atob(kv.key));`;

test("thresholds on calls and views fail a run, and its folder gives the same results again", async (t) => {
  const view = { prefix: "k/", put: "^put (?<key>.*)", writes: { key: "k/{n}" } };
  const plan = {
    name: "calls",
    seed: 1,
    // The name is also that of a subject of the load's metrics.
    apps: [{ name: "request", command: [process.execPath, "client.cjs"], ready: { line: "^put" }, view }],
    phases: [{ name: "steady", duration: "7s" }],
    faults: [{ name: "frozen", pause: { member: "n2" }, phase: "steady", at: "500ms", duration: "6s" }],
    thresholds: [
      "request.frozen.call-errors < 50%",
      "request.frozen.call-outage < 4s",
      "request.frozen.view-lag < 1s",
      "request.run.call-outage < 5m",
    ],
  };
  const workspace = new Workspace(JSON.stringify(plan));
  t.after(() => workspace.remove());
  writeFileSync(join(workspace.folder, "client.cjs"), `(async () => {${CLIENT}})();`);
  const { code, stdout, stderr } = await workspace.run("--trust", "--verbose").ended;
  equal(code, 1, stdout + stderr);
  match(stdout, /^ *request +ok\/s +errors +timeouts +outage .* view lag$/m);
  match(stdout, / lag [\d.]+ s \(.*\)/);
  match(stdout.replaceAll(/\s+/g, " "), /calls of request \(.*\) failed.*: (all|\d+) timed out/);
  const [folder = ""] = workspace.runs();
  const { thresholds } = readVerdict(folder);
  deepEqual(
    thresholds?.map(({ verdict }) => verdict),
    ["missed", "missed", "missed", "met"],
  );

  for (const file of ["verdict.json", "report.html"]) rmSync(join(folder, file));
  equal((await faultline("check", folder)).code, 1);
  deepEqual(readVerdict(folder).thresholds, thresholds);
  await faultline("report", folder);
  const page = readFileSync(join(folder, "report.html"), "utf8");
  for (const text of ["Calls of request", "Outages of request", "View lag of request", "timed out", "view behind"])
    match(page, new RegExp(text));
});
