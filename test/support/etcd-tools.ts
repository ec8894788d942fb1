/** Programs of Go etcd's, as far as they are on this machine: nothing is built for a test. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { cacheFolder } from "../../src/harness/cluster/targets/go-etcd-build.ts";
import { isInstalled } from "./etcd-server.ts";

const NEWEST = "3.7.3";
const server = join(cacheFolder(process.env), NEWEST, "etcd");
const tool = join(cacheFolder(process.env), "..", "etcdutl", NEWEST, "etcdutl");

export interface EtcdRelease {
  readonly title: string;
  readonly server: string;
  /** What looks into backups and restores them: the word `snapshot` comes first. */
  readonly tool: string;
  /** Why it cannot be used; false: it can. */
  readonly skip: string | false;
}

/** The oldest that matters and the newest. */
export const RELEASES: readonly EtcdRelease[] = [
  {
    title: "etcd of the system",
    server: "etcd",
    tool: "etcdctl",
    skip:
      !(isInstalled("etcd") && isInstalled("etcdctl")) &&
      "no etcd or no etcdctl on the PATH (Debian packages etcd-server, etcd-client)",
  },
  { title: `etcd ${NEWEST}`, server, tool, skip: whyNotNewest() },
];

function whyNotNewest(): string | false {
  if (!existsSync(server)) return `no run with --target etcd@${NEWEST} has built etcd yet`;
  return !existsSync(tool) && `${tool} is absent: .ci/etcdutl builds it where Go is`;
}

/** Runs one of them to its end, which must be a good one. What it printed. */
export function runTool(program: string, ...args: readonly string[]): string {
  const environment = { ...process.env, ETCDCTL_API: "3" };
  const { status, stdout, stderr, error } = spawnSync(program, args, { encoding: "utf8", env: environment });
  assert.equal(status, 0, `${program} ${args.join(" ")}: ${error?.message ?? stderr}`);
  return stdout;
}
