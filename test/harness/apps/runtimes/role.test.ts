/** The placeholders of an application's commands. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { App } from "../../../../src/harness/apps/model/app.ts";
import { type FoundApp, findApp } from "../../../../src/harness/apps/runtimes/role.ts";
import { loadPlanText } from "../../../../src/harness/run/plan-file.ts";

async function find(verify: readonly string[], settings: object = {}): Promise<FoundApp> {
  const apps = [{ name: "a", command: [process.execPath], verify }];
  const text = JSON.stringify({ name: "p", ...settings, apps, phases: [{ name: "p", duration: "1s" }] });
  const { plan } = await loadPlanText(text, "test", ".", { trust: true });
  const { signal } = new AbortController();
  return await findApp(plan.apps?.[0] as App, plan, { environment: process.env, log: () => undefined, signal });
}

test("a placeholder in `verify` gets its value, or is refused before the application can be blamed for it", async () => {
  assert.deepEqual((await find(["check", "{port.own}", "{dir}"])).placeholders, ["port.own", "dir"]);
  await assert.rejects(find(["check", "{cacert}"]), /\{cacert\} has no value: set `tls: true`/);
  await assert.rejects(find(["check", "{tls.key}"], { clientTls: true }), /has no value: set `clientTls: mutual`/);
  await assert.doesNotReject(find(["check", "{tls.key}"]));
  await assert.rejects(find(["check", "{host}"]), /use \{hosts\}/);
});
