/**
 * The shipped applications, and those of the guide, have nothing that their packs would withhold.
 * Needs its own process, because a value that another test has withheld stays so.
 */
import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { parse } from "yaml";
import { PACKAGE_FOLDER } from "../../../src/harness/host/package.ts";
import { planText } from "../../../src/harness/plan/plan.ts";
import { sharedPlan } from "../../../src/harness/plan/secrets.ts";
import { shippedPlans } from "../../../src/harness/plan/shipped.ts";
import { type LoadedPlan, loadPlanFile, loadPlanText } from "../../../src/harness/run/plan-file.ts";
import { redact } from "../../../src/harness/secrets/known.ts";

function assertUnedited({ plan, registry }: LoadedPlan, source: string): void {
  const text = planText(plan, registry);
  const shared = sharedPlan(text);
  assert.deepEqual(shared.supply, [], source);
  assert.deepEqual(parse(shared.text), parse(text), source);
}

const PAGES = ["guide", "reference"].flatMap((folder) =>
  readdirSync(join(PACKAGE_FOLDER, "docs", folder))
    .filter((name) => name.endsWith(".md"))
    .map((name) => [name, readFileSync(join(PACKAGE_FOLDER, "docs", folder, name), "utf8")] as const),
);

test("the pack of each shipped application has its whole plan", async () => {
  const names = shippedPlans().flatMap(({ name }) => (name.startsWith("apps/") ? name : []));
  assert.ok(names.length >= 19);
  for (const name of names) assertUnedited(await loadPlanFile(name, { trust: true }), name);
});

test("the pack of each application in the manual has its whole plan, even without its files", async () => {
  const examples = PAGES.flatMap(([name, text]) =>
    [...text.matchAll(/```yaml\n(.*?)```/gs)].flatMap(([, yaml = ""]) => (/^apps:/m.test(yaml) ? { name, yaml } : [])),
  );
  assert.ok(examples.length >= 6);
  for (const { name, yaml } of examples) {
    const text = JSON.stringify({ name: "example", apps: parse(yaml).apps, phases: [{ name: "a", duration: "1s" }] });
    assertUnedited(await loadPlanText(text, name, import.meta.dirname, { trust: true }), `${name}: ${yaml}`);
  }
});

test("the manual's settings of applications stay in the command that repeats a run", () => {
  const lines = PAGES.flatMap(([name, text]) =>
    name === "sharing.md" ? [] : (text.match(/^.*-set '?apps\..*/gm) ?? []),
  );
  assert.ok(lines.length >= 4);
  for (const line of lines) assert.equal(redact(line), line);
});
