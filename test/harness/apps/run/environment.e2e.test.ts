/** An application gets neither the secrets of the job nor the cluster that the user's shell is set up for. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { Workspace } from "../../../support/faultline.ts";

test("an application inherits the variables of tools, and others only if the plan passes them on", async (t) => {
  const before = process.env;
  process.env = {
    ...before,
    ETCDCTL_ENDPOINTS: "production.invalid:2379",
    ETCDCTL_USER: "root:production",
    ETCDCTL_CACERT: "passed-on.pem",
    ENCRYPTION_KEY: "made-up",
    GOPROXY: "off",
    TZ: "UTC",
  };
  // With the flag, faultline sets no ETCDCTL_ENDPOINTS of its own.
  const command = ["sh", "-c", "env | sort; echo listed; exec sleep 600", "--endpoints={endpoints}"];
  const apps = [
    {
      name: "script",
      command,
      prepare: command.with(2, "env | sort"),
      passEnv: ["ETCDCTL_CACERT"],
      ready: { line: "^listed" },
    },
  ];
  const phases = [{ name: "steady", duration: "200ms" }];
  const workspace = new Workspace(JSON.stringify({ name: "environment", members: 1, apps, phases }));
  t.after(() => {
    process.env = before;
    workspace.remove();
  });
  await workspace.run("--trust").ended;
  const log = readFileSync(join(workspace.runs()[0], "logs/script-n1.log"), "utf8");
  const passed = ["ETCDCTL_CACERT", "GOPROXY", "PATH", "TZ"];
  assert.deepEqual(log.match(/^(ETCDCTL_\w+|ENCRYPTION_KEY|GOPROXY|PATH|TZ)(?==)/gm), [...passed, ...passed]);
});
