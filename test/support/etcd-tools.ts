/** Locates the Go etcd binaries that are already on this machine. Tests never build them. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { NEWEST_ETCD } from "../../src/harness/model/newest-etcd.ts";
import { cacheFolder } from "../../src/harness/targets/go-etcd-build.ts";
import { isInstalled } from "./etcd-server.ts";
import "./no-downloads.ts";

const server = join(cacheFolder(process.env), NEWEST_ETCD, "etcd");
const tool = join(cacheFolder(process.env), "..", "etcdutl", NEWEST_ETCD, "etcdutl");
const etcdctl = join(cacheFolder(process.env), "..", "etcdctl", NEWEST_ETCD, "etcdctl");

export interface EtcdRelease {
  readonly title: string;
  readonly server: string;
  /** The program that has the `snapshot status` and `snapshot restore` commands: etcdctl or etcdutl. */
  readonly tool: string;
  /** The skip reason if this release is not installed, otherwise false. */
  readonly skip: string | false;
}

/** The oldest supported release (the system's 3.4) and the newest one. */
export const RELEASES: readonly EtcdRelease[] = [
  {
    title: "system etcd",
    server: "etcd",
    tool: "etcdctl",
    skip:
      !(isInstalled("etcd") && isInstalled("etcdctl")) &&
      "no etcd or no etcdctl on the PATH (Debian packages etcd-server, etcd-client)",
  },
  { title: `etcd ${NEWEST_ETCD}`, server, tool, skip: whyNotNewest(tool) },
];

/** The newest release's server and etcdctl, and the skip reason if one of them is missing. */
export const NEWEST_ETCDCTL: { readonly server: string; readonly etcdctl: string; readonly skip: string | false } = {
  server,
  etcdctl,
  skip: whyNotNewest(etcdctl),
};

function whyNotNewest(program: string): string | false {
  if (!existsSync(server))
    return `etcd ${NEWEST_ETCD} is not cached: a run with --target etcd@${NEWEST_ETCD} builds it`;
  return !existsSync(program) && `${program} is missing: .ci/etcd-tools builds it (needs Go)`;
}

/** Runs a program to completion, asserts that it exits with 0, and returns its stdout. */
export function runTool(program: string, ...args: readonly string[]): string {
  const environment = { ...process.env, ETCDCTL_API: "3" };
  const { status, stdout, stderr, error } = spawnSync(program, args, { encoding: "utf8", env: environment });
  assert.equal(status, 0, `${program} ${args.join(" ")}: ${error?.message ?? stderr}`);
  return stdout;
}
