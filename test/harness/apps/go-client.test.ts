/** Tests that the plans of the example `apps/go/client` can be copied, and that its manual has its settings. */
import { deepEqual, equal, ok } from "node:assert/strict";
import { readFileSync } from "node:fs";
import { resolve } from "node:path";
import { test } from "node:test";
import { resolveInPlan } from "../../../src/harness/plan/shipped.ts";
import { loadPlanText } from "../../../src/harness/run/plan-file.ts";

const FOLDER = resolve("workloads/apps/go");

test("a copy of a plan in another folder still runs the shipped program", async () => {
  for (const name of ["client", "frozen-follower", "silent-watch"]) {
    const text = readFileSync(`${FOLDER}/${name}.yaml`, "utf8");
    const { plan } = await loadPlanText(text, "copy.yaml", "/elsewhere", { trust: true });
    deepEqual([...new Set(plan.apps?.map(({ dir }) => dir))], [FOLDER], name);
  }
  equal(resolveInPlan("/elsewhere", "{shipped}"), resolve("workloads"));
  equal(resolveInPlan("/elsewhere", "{shipped}s/x"), "/elsewhere/{shipped}s/x");
});

test("the manual lists the program's settings with their defaults", () => {
  const source = readFileSync(`${FOLDER}/client/settings.go`, "utf8");
  const rows = readFileSync("docs/reference/go-client.md", "utf8").match(/^\| `CLIENT_.*/gm) ?? [];
  const settings = [...source.matchAll(/^\t\t\{"(\w+)", \w+, (?:"(.*?)"|\w+),/gm)];
  equal(rows.length, settings.length);
  for (const [, name, fallback] of settings) {
    const row = rows.find((each) => each.startsWith(`| \`CLIENT_${name}\` |`));
    ok(row?.includes(fallback ? `| \`${fallback}\` |` : ""), name);
  }
});
