/** Reads the source of the newest Go etcd from Go's module cache, where building it leaves it. */
import { spawnSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { NEWEST_ETCD } from "../../src/harness/model/newest-etcd.ts";

const MODULES = ["api", "server"] as const;
type Module = (typeof MODULES)[number];

const moduleCache = spawnSync("go", ["env", "GOMODCACHE"], { encoding: "utf8" }).stdout?.trim() ?? "";
const pathOf = (module: Module): string => `go.etcd.io/etcd/${module}/v3@v${NEWEST_ETCD}`;

/** The reason to skip tests that read etcd's source, or false. */
export const NO_ETCD_SOURCE: string | false =
  !MODULES.every((module) => existsSync(join(moduleCache, pathOf(module)))) &&
  `etcd's source is not cached: run go mod download ${MODULES.map(pathOf).join(" ")}`;

/** Returns the text of a file in one of etcd's Go modules. Throws if there is no such file. */
export function readEtcdSource(module: Module, file: string): string {
  return readFileSync(join(moduleCache, pathOf(module), file), "utf8");
}
