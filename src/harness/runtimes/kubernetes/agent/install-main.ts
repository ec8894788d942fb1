/**
 * The init container of a pod that runs another image than ours. It copies the agent, Node, and Node's libraries with
 * their loader to a shared volume, so that the agent runs whatever that image has, even without a shell or a libc.
 */

import { copyFileSync, cpSync, mkdirSync } from "node:fs";
import { basename, join } from "node:path";
import { exitAfterOutput } from "../../../../env/node/exit.ts";
import { PACKAGE_FOLDER } from "../../../host/package.ts";
import { AGENT_DIR } from "./protocol.ts";

const { sharedObjects } = process.report.getReport() as { readonly sharedObjects: readonly string[] };
mkdirSync(join(AGENT_DIR, "lib"));
for (const path of sharedObjects.filter((each) => each.startsWith("/"))) {
  const name = basename(path);
  copyFileSync(path, join(AGENT_DIR, "lib", name.startsWith("ld-") ? "loader" : name));
}
copyFileSync(process.execPath, join(AGENT_DIR, "node"));
copyFileSync(join(PACKAGE_FOLDER, "package.json"), join(AGENT_DIR, "package.json"));
for (const folder of ["base", "env", "harness"].map((name) => join("dist", "src", name)))
  cpSync(join(PACKAGE_FOLDER, folder), join(AGENT_DIR, folder), {
    recursive: true,
    filter: (path) => !/\.(map|ts)$/.test(path),
  });
await exitAfterOutput();
