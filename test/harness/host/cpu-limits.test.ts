/** The usable cores, from the files of both versions of cgroups. */
import assert from "node:assert/strict";
import { availableParallelism } from "node:os";
import { test } from "node:test";
import { cpuLimits, usableThreads } from "../../../src/harness/host/cpu-limits.ts";

function limitsOf(cgroup: string, files: Record<string, string>) {
  const all = { "/proc/self/status": "Cpus_allowed_list:\t0-2,8\n", "/proc/self/cgroup": cgroup, ...files };
  const limits = cpuLimits((path) => all[path.replace("/sys/fs/cgroup/", "")] ?? "");
  assert.deepEqual(limits.cpus, [0, 1, 2, 8]);
  return [limits.usableCores, limits.throttledSeconds()];
}

test("the lowest quota of a cgroup and its ancestors applies, up to the cpuset", () => {
  const files = {
    "ci/job/step/cpu.max": "max 100000\n",
    "ci/job/cpu.max": "300000 100000\n",
    "ci/cpu.max": "150000 100000\n",
    "ci/cpu.stat": "nr_throttled 9\nthrottled_usec 2500000\n",
  };
  assert.deepEqual(limitsOf("0::/ci/job/step\n", files), [1.5, 2.5]);
  assert.deepEqual(limitsOf("0::/\n", { "cpu.max": "800000 100000\n" }), [4, 0]);
});

test("a container on cgroup v1 finds its quota at the root", () => {
  const cgroup = "3:cpuset:/\n2:cpu,cpuacct:/docker/abc\n0::/\n";
  const files = { "cpu/cpu.cfs_period_us": "100000\n", "cpu/cpu.stat": "throttled_time 3000000000\n" };
  assert.deepEqual(limitsOf(cgroup, { ...files, "cpu/cpu.cfs_quota_us": "50000\n" }), [0.5, 3]);
  assert.deepEqual(limitsOf(cgroup, { ...files, "cpu/cpu.cfs_quota_us": "-1\n" }), [4, 0]);
});

test("without /proc, all cores are usable", () => {
  assert.equal(cpuLimits(() => "").usableCores, availableParallelism());
});

test("a fraction of a core gets a thread of its own", () => {
  const threadsUnder = (quota: number): number => {
    const files = { "/proc/self/status": "Cpus_allowed_list:\t0-63\n", "/sys/fs/cgroup/cpu.max": `${quota} 100000\n` };
    return usableThreads((path) => files[path] ?? "");
  };
  assert.deepEqual([25_000, 150_000, 200_000].map(threadsUnder), [1, 2, 2]);
});
