/** The likely mistakes in an application of which `validate` warns. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { validate } from "../../src/commands/validate.ts";
import { temporaryDirectory } from "../harness/cluster/support.ts";

async function warningsOf(t: TestContext, keys: object): Promise<readonly string[] | undefined> {
  const file = join(temporaryDirectory(t), "p.yaml");
  const apps = [{ name: "a", command: ["a", "{port.http}", "{port.https}"], ...keys }];
  writeFileSync(file, JSON.stringify({ name: "p", apps, phases: [{ name: "p", duration: "1s" }] }));
  return (await validate(file, { trust: true })).plans[0]?.warnings;
}

test("misspelt placeholders, missing files and equal patterns draw warnings", async (t) => {
  const verify = ["v", "{endpionts}", "{port.htp}", "{cacert}"];
  const leads = { from: { role: "up" }, until: { role: "up" } };
  assert.deepEqual(await warningsOf(t, { verify, leads, files: ["absent.txt"] }), [
    "application a: {endpionts} may be a misspelling of {endpoints}",
    "application a: {port.htp} may be a misspelling of {port.http}",
    "application a: {cacert} has no value: set `tls: true`",
    "application a: `leads.from` equals `leads.until`, so no line can begin a hold",
    "application a: absent.txt in `files` was not found",
  ]);
});

test("a script's braces and a file beside the plan draw none", async (t) => {
  const verify = ["awk", "{print}", "{{date}}", "{endpoint}"];
  assert.equal(await warningsOf(t, { verify, leads: { from: "up" }, files: ["p.yaml"] }), undefined);
});
