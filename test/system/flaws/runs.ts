/** Runs a plan through the whole command, on a store with a flaw or on members that bypass their proxies. */
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { fileURLToPath } from "node:url";
import { type CommandResult, Workspace } from "../../support/faultline.ts";
import type { Flaw } from "./server.ts";

export const SERVER = fileURLToPath(new URL("../../../src/etcd/main.js", import.meta.url));

/** A light load of puts for this many seconds, with the plan's other `keys`. */
export function workspaceOf(t: TestContext, seconds: number, keys: object, mix: object = { put: 1 }): Workspace {
  const phases = [{ name: "steady", open: { ratePerSecond: 30 }, duration: `${seconds}s`, mix }];
  const workspace = new Workspace(JSON.stringify({ name: "flaw", seed: 1, phases, ...keys }));
  t.after(() => workspace.remove());
  return workspace;
}

export function runOnFlawed(workspace: Workspace, flaw: Flaw): Promise<CommandResult> {
  const store = join(workspace.folder, "store");
  const folder = join(store, "dist", "src", "etcd");
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(store, "package.json"), JSON.stringify({ name: "faultline", version: "0.0.0", type: "module" }));
  const server = JSON.stringify(new URL("./server.js", import.meta.url).href);
  writeFileSync(join(folder, "main.js"), `import { serveFlawed } from ${server};\nserveFlawed("${flaw}");\n`);
  return workspace.run("--target", `ts=${store}`).ended;
}

/** Of three members, the `bypassing` ones ignore `{peers}`, and dial the addresses that all have written to a file. */
export function runOnBypassing(workspace: Workspace, bypassing: readonly string[]): Promise<CommandResult> {
  const addresses = join(workspace.folder, "addresses");
  const script = join(workspace.folder, "start.sh");
  writeFileSync(
    script,
    `echo "$1=http://$4" >>"${addresses}"
while [ $(wc -l <"${addresses}") -lt 3 ]; do sleep 0.1; done
case "$1" in ${bypassing.join("|")}) ;; *) override="--peer-dial-override=$5" ;; esac
exec "${process.execPath}" "${SERVER}" --name="$1" --data-dir="$2" --initial-cluster="$(paste -sd, "${addresses}")" \\
  --listen-client-urls="http://$3" --advertise-client-urls="http://$3" \\
  --listen-peer-urls="http://$4" --initial-advertise-peer-urls="http://$4" $override
`,
  );
  const command = ["sh", script, "{name}", "{data}", "{client}", "{peer}", "{peers}"];
  const target = join(workspace.folder, "store.json");
  writeFileSync(target, JSON.stringify({ name: "store", roles: [{ name: "server", ready: "leader", command }] }));
  return workspace.run("--target", target).ended;
}
