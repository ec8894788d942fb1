/** `faultline conformance --differential` on real servers. */
import { deepEqual, equal, match, ok } from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { fileURLToPath } from "node:url";
import type { ConformanceResult } from "../../../../src/harness/conformance/conformance.ts";
import { faultline, Workspace } from "../../../support/faultline.ts";
import { nightlyTest } from "../../../support/nightly.ts";

const place = new Workspace();
after(() => place.remove());

const SERVER = fileURLToPath(new URL("../../../../src/etcd/main.js", import.meta.url));

/** With the profile `kubernetes`, a store gets only one short scenario. */
function store(file: string, flags: readonly string[] = [], name = "store"): string {
  const path = join(place.folder, `${file}.yaml`);
  const command = [
    ...[process.execPath, SERVER, "--data-dir={data}", "--listen-peer-urls=http://{peer}", ...flags],
    ...["--listen-client-urls=http://{client}", "--advertise-client-urls=http://{client}"],
  ];
  writeFileSync(path, JSON.stringify({ name, profile: "kubernetes", roles: [{ name: "server", count: 1, command }] }));
  return path;
}

async function differential(target: string, against: string) {
  const args = ["--target", target, "--against", against, "--differential", "--seed", "1", "--only", "range.missing"];
  const { code, stdout } = await faultline("conformance", ...args, "--out", place.reports, "--json");
  const result = JSON.parse(stdout) as ConformanceResult & { command: string; report: string };
  return { code, ...result, ...result.targets[0]?.differential };
}

test("a build does not differ from itself, and the result says how to repeat its requests", async () => {
  const { code, differences, scenarios, command, report } = await differential(store("new"), store("old"));
  deepEqual([code, differences, scenarios], [0, [], [{ name: "kubernetes", compared: 407, uncompared: 0 }]]);
  match(command, /--differential .*--seed 1/);
  match(readFileSync(report, "utf8"), /407 requests compared with .*: no difference/);
});

test("--differential needs --against", async () => {
  const { code, stderr } = await faultline("conformance", "--differential", "--out", place.reports);
  equal(code, 64);
  match(stderr, /--differential needs the previous build: pass --against/);
});

nightlyTest("a changed response fails, and is shrunk to the request that shows it", async () => {
  const { code, differences, report } = await differential(store("full", ["--quota-backend-bytes=1"]), store("old"));
  equal(code, 2);
  deepEqual(
    differences?.map(({ rule, steps }) => [rule, steps.length]),
    [["KV.Txn error", 1]],
  );
  ok(readFileSync(report, "utf8").includes("database space exceeded"));
});

nightlyTest("target files with different names are different stores, whose differences only warn", async () => {
  const { code, differences, report } = await differential(
    store("new"),
    store("other", ["--quota-backend-bytes=1"], "other"),
  );
  deepEqual([code, differences?.map(({ rule }) => rule)], [0, ["KV.Txn error"]]);
  match(readFileSync(report, "utf8"), /another store, so differences only warn/);
});
