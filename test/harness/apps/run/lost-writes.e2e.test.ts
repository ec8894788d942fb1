/** The watch on an application's keys ends when the store goes back to an earlier revision, and must start again. */
import assert from "node:assert/strict";
import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { test } from "node:test";
import { readAppRecords, readPlan } from "../../../../src/harness/stored/run-files.ts";
import { eventually } from "../../../support/etcd-server.ts";
import { Workspace } from "../../../support/faultline.ts";

/** Writes so slowly that the store never reaches its earlier revision again. */
const WRITER = `
import { Etcd } from ${JSON.stringify(resolve("dist/src/client/node.js"))};
const etcd = new Etcd({ endpoints: process.env.ETCD_ENDPOINTS.split(",") });
for (let i = 0; i < 300; i++) await etcd.put("filler", "");
console.log("filled");
setInterval(() => etcd.put("writer/key", "").catch(() => {}), 500);
`;

test("an application's keys are still recorded after the store has lost its writes", async (t) => {
  const plan = {
    name: "lost-writes",
    members: 1,
    apps: [{ name: "writer", command: ["node", "writer.mjs"], keys: "writer/", ready: { line: "^filled" } }],
    phases: [{ name: "steady", duration: "8s" }],
    faults: [{ kill: { member: "n1" }, phase: "steady", at: "1s", duration: "1s" }],
  };
  const workspace = new Workspace(JSON.stringify(plan));
  t.after(() => workspace.remove());
  writeFileSync(join(workspace.folder, "writer.mjs"), WRITER);
  const running = workspace.run("--trust");
  const journal = (): string => join(workspace.runs()[0] ?? workspace.folder, "unfinished.jsonl");
  const isKilled = () => existsSync(journal()) && readFileSync(journal(), "utf8").includes('"fault-injected"');
  await eventually(isKilled, "n1 is killed", 180_000);
  const [run] = workspace.runs();
  rmSync(join(run, "data/n1"), { recursive: true });
  const { stderr } = await running.ended;
  const revisions = readAppRecords(run, readPlan(run)).flatMap((record) =>
    record.kind === "key" ? record.revision : [],
  );
  assert.ok(revisions[0] > 300 && revisions.at(-1) < 300, `${revisions}\n${stderr}`);
});
