/** Which of a plan's flags need consent. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { TABLE } from "../../../src/etcd/config/table.ts";
import { RESERVED_FLAGS } from "../../../src/harness/plan/member-flags.ts";
import { loadPlanFile } from "../../../src/harness/run/plan-file.ts";

const load = (flags: object, trust = false) =>
  loadPlanFile("steady", { set: [`flags=${JSON.stringify(flags)}`], trust });

test("a flag that names a file to write or run needs consent", async () => {
  for (const flags of [
    { "env-file": "run.yaml" },
    { "env-file-if-exists": true },
    { import: "module" },
    { endpoint: "sqlite://state.db" },
    { endpoint: "mysql://db/kine?allowAllFiles=true" },
    { cpuprofile: 1 },
    { "archive-command": "true" },
    { store: "/outside" },
    { store: "{data}/../../outside" },
  ]) {
    await assert.rejects(load(flags), new RegExp(`passes --${Object.keys(flags)} to the members, .* add --trust$`));
    assert.deepEqual((await load(flags, true)).plan.flags, flags);
  }
});

test("no flag of etcd needs consent, and neither do the settings of kine and the gRPC proxy", async () => {
  const ofEtcd = Object.entries(TABLE)
    .filter(([name]) => !RESERVED_FLAGS.test(name))
    .map(([name, { isSwitch }]) => [name, isSwitch ?? (name.endsWith("-file") ? "/etc/tls/a.pem" : "1")]);
  const flags = {
    ...Object.fromEntries(ofEtcd),
    "auth-token": "jwt,sign-method=RS256,priv-key=/etc/tls/a.pem",
    "metrics-ignore-tls-config": true,
    endpoint: "postgres://kine@{link.database}/kine",
    namespace: "/tenant/",
    cacert: "../ca.pem",
  };
  assert.deepEqual((await load(flags)).plan.flags, flags);
});

test("a value that no process can be given is refused", async () => {
  await assert.rejects(load({ cors: "a\0b" }, true), /must not contain a NUL character/);
});
