/** Which plans make a run's files private. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { loadPlanFile, loadPlanText } from "../../../src/harness/run/plan-file.ts";
import { suppliesSecret } from "../../../src/harness/secrets/private-run.ts";
import { temporaryFolder } from "../../support/resources.ts";

async function isPrivate(t: TestContext, app: object, files: Readonly<Record<string, string>> = {}): Promise<boolean> {
  const folder = temporaryFolder(t);
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
  const plan = {
    name: "own",
    phases: [{ name: "steady", duration: "1s" }],
    apps: [{ name: "app", command: ["./app"], ...app }],
  };
  return suppliesSecret((await loadPlanText(JSON.stringify(plan), "plan", folder, { trust: true })).plan);
}

test("a secret from the plan, passEnv or an application's files makes a run private, whatever its name", async (t) => {
  const configured = { command: ["./app", "app.json"] };
  for (const [app, files] of [
    [{ env: { DB_PASSWORD: "pw" } }],
    [{ env: { SALT: "h3Vq8z-private" } }],
    [{ command: ["./app", "-k", "p0Lk3m-private"] }],
    [{ passEnv: ["HOME"] }],
    [{ prepare: ["./render", "{data}/app.json"], command: ["./app", "{data}/app.json"] }],
    [{}, { ".env": "API_TOKEN=letmein\r\n" }],
    [{ publicSettings: true }, { ".env": "JWT_SIGNING_KEY=Qn27hhD6ssR1kk84" }],
    [configured, { "app.json": '{ "hmac": "Zt81ccL4wwP9ee35" }' }],
    [configured, { "app.json": '{ "password": "opensesame" }' }],
  ] as const)
    assert.equal(await isPrivate(t, app, files), true, JSON.stringify([app, files]));
});

test("ordinary and public settings do not", async (t) => {
  const app = { command: ["./app", "--workers=8", "app.json"], env: { LEVEL: "INFO", TZ: "UTC" } };
  assert.equal(await isPrivate(t, app, { "app.json": '{ "level": "WARN", "size": 3 }', ".env": "MODE=fast\n" }), false);
  const declared = { command: ["./app", "app.json"], env: { ZONE: "eu-west-3c" }, publicSettings: true };
  assert.equal(await isPrivate(t, declared, { "app.json": '{ "bucket": "Orders-2027b" }' }), false);
  for (const name of ["quickstart", "read-heavy"]) assert.equal(suppliesSecret((await loadPlanFile(name)).plan), false);
});
