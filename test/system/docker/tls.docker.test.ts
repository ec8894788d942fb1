/** Containers get the cluster's keys, in a network of their own and in the host's. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { findImage } from "../../../src/harness/run/launch/containers.ts";
import { Workspace } from "../../support/faultline.ts";
import { assertSecureRun, SECURE_PLAN, secureRole } from "../tls/plan.ts";
import { engineFor, timeout } from "./support.ts";

test("etcd-ts and a target file's role run in containers with mutual TLS and JWT", { timeout }, async (t) => {
  const engine = await engineFor(t);
  if (engine === null) return;
  const place = new Workspace(SECURE_PLAN);
  t.after(() => place.remove());
  await assertSecureRun(place, "--runtime", "docker");

  const context = { environment: engine.environment, log: () => undefined, signal: t.signal };
  const { reference: image } = await findImage({ kind: "ts" }, BUILT_IN.targets, context);
  const role = { ...secureRole(["node", "/app/dist/src/etcd/main.js"]), image };
  const target = join(place.folder, "store.json");
  writeFileSync(target, JSON.stringify({ name: "store", roles: [role] }));
  await assertSecureRun(place, "--runtime", "docker", "--target", target);
});
