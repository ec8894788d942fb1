/** `faultline compare --plan costs` on a tiny store, in a workspace that is removed after the last test. */
import assert from "node:assert/strict";
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { after } from "node:test";
import { pathToFileURL } from "node:url";
import { Faultline, Workspace } from "../../support/faultline.ts";

export const workspace = new Workspace();
after(() => workspace.remove());

export const PLAN = join(workspace.folder, "costs.yaml");
writeFileSync(
  PLAN,
  `name: tiny
members: 1
clients: { deadline: 30s }
costs: { keys: 100, versions: 2, valueBytes: 1000, leases: 2, leaseKeys: 100, watches: 2, users: 2 }
`,
);

/** A build of etcd-ts with other KV methods. `methods` is source text, in which `real` has the originals. */
export function flawedBuild(name: string, methods: string): string {
  const folder = join(workspace.folder, name);
  const url = (path: string) => JSON.stringify(pathToFileURL(resolve("dist/src", path)));
  mkdirSync(join(folder, "dist/src/etcd"), { recursive: true });
  writeFileSync(join(folder, "package.json"), JSON.stringify({ name: "faultline", version: "0.0.1", type: "module" }));
  writeFileSync(
    join(folder, "dist/src/etcd/main.js"),
    `import { openSync } from "node:fs";
    import { GrpcError } from ${url("grpc/status.js")};
    import { serve } from ${url("etcd/server/process.js")};
    const names = ["range", "put", "deleteRange", "txn", "compact"];
    serve(process.argv.slice(2), process.env, {
      requests: (real) => ({ ...Object.fromEntries(names.map((name) => [name, real[name].bind(real)])), ${methods} }),
    });`,
  );
  return `ts=${folder}`;
}

export function start(name: string, b: string, cases: string, ...options: string[]) {
  const out = join(workspace.folder, `${name}-out`);
  const command = new Faultline([
    "compare",
    "ts",
    b,
    "--plan",
    PLAN,
    "--set",
    `costs.cases=[${cases}]`,
    "--seed",
    "7",
    "--out",
    out,
    ...options,
  ]);
  const ended = command.ended.then((result) => {
    assert.ok(existsSync(out), result.stderr);
    const folder = join(
      out,
      readdirSync(out).find((one) => one.includes("compare-tiny")),
    );
    return { ...result, folder, comparison: JSON.parse(readFileSync(join(folder, "comparison.json"), "utf8")) };
  });
  return { command, ended };
}
