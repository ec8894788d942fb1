/** A real CPU quota, on a cgroup that is created for one command and removed after it. Needs root. */
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { eventually } from "../../support/etcd-server.ts";

const IS_V1 = existsSync("/sys/fs/cgroup/cpu/cpu.cfs_quota_us");
const ROOT = IS_V1 ? "/sys/fs/cgroup/cpu" : "/sys/fs/cgroup";
const PERIOD_US = 100_000;

/** What the command can see. A kernel before Linux 6.6 does not count the throttling by a hidden quota either. */
export type Sight = "visible" | "hidden" | "hidden-uncounted";

export interface Quota {
  /** The program that starts a command under the quota, with its arguments. */
  readonly wrapper: readonly string[];
  remove(): Promise<void>;
}

/** Why this machine cannot create a quota; null if it can. */
export function whyNoQuota(): string | null {
  if (process.getuid() !== 0) return "needs root";
  try {
    if (!IS_V1 && !/\bcpu\b/.test(readFileSync(join(ROOT, "cgroup.subtree_control"), "utf8")))
      return "needs the cpu controller of cgroups";
    rmdirSync(mkdtempSync(join(ROOT, "faultline-quota-")));
    return null;
  } catch (error) {
    return `needs writable cgroups (${error.code})`;
  }
}

/**
 * The quota is on the parent of the command's cgroup, like that of a task with several containers. Unless the host
 * `isShared`, a high weight keeps other programs from taking what the quota allows.
 */
export function createQuota(cores: number, sight: Sight, isShared = false): Quota {
  const parent = mkdtempSync(join(ROOT, "faultline-quota-"));
  const child = join(parent, "container");
  const settings = IS_V1
    ? { "cpu.cfs_period_us": PERIOD_US, "cpu.cfs_quota_us": cores * PERIOD_US, "cpu.shares": isShared ? 1024 : 100_000 }
    : {
        "cpu.max": `${cores * PERIOD_US} ${PERIOD_US}`,
        "cpu.weight": isShared ? 100 : 10_000,
        "cgroup.subtree_control": "+cpu",
      };
  for (const [name, value] of Object.entries(settings)) writeFileSync(join(parent, name), String(value));
  mkdirSync(child);
  const enter = shell(`echo $$ > ${child}/cgroup.procs`);
  const mount = [
    `mount --bind ${child} ${ROOT}`,
    ...(sight === "hidden-uncounted" && existsSync(join(child, "cpu.stat.local"))
      ? [`mount --bind /dev/null ${ROOT}/cpu.stat.local`]
      : []),
  ];
  const hide = ["unshare", "--cgroup", "--mount", ...shell(mount.join(" && "))];
  const isEmpty = (): boolean => readFileSync(join(child, "cgroup.procs"), "utf8") === "";
  return {
    wrapper: sight === "visible" ? enter : [...enter, ...hide],
    async remove() {
      await eventually(isEmpty, `the end of the processes in ${child}`);
      for (const cgroup of [child, parent]) rmdirSync(cgroup);
    },
  };
}

/** A wrapper that runs `script`, and then becomes the command. */
function shell(script: string): readonly string[] {
  return ["sh", "-c", `${script} && exec "$@"`, "sh"];
}
