/**
 * `npm run program -- system/init-loads [TARGET...]`: sends known loads to clusters of three members, and checks that
 * `faultline init` finds the rates of their main classes within 15 %, from all members and from one. The default
 * targets are etcd-ts and Go etcd 3.4 and 3.7. In the last load a member restarts between the scrapes, which resets its
 * counters.
 */
import assert from "node:assert/strict";
import { NEWEST_ETCD } from "../../src/harness/model/newest-etcd.ts";
import type { Plan } from "../../src/harness/model/plan.ts";
import { parsePlan } from "../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../src/harness/registry.ts";
import { launchCluster, type TestCluster } from "../../src/index.ts";
import { Faultline, Workspace } from "../support/faultline.ts";
import "../support/no-downloads.ts";

const TOLERANCE = 0.15;

interface KnownLoad {
  readonly name: string;
  /** Requests per second. */
  readonly mix: Readonly<Record<string, number>>;
  /** The rest of the plan. */
  readonly settings: string;
  readonly restarts?: true;
}

const LOADS: readonly KnownLoad[] = [
  {
    name: "reads",
    mix: { "get-linearizable": 540, put: 60 },
    settings: "keys: { count: 200, valueBytes: 256 }\nclients: { watchersPerMember: 0 }",
  },
  {
    name: "writes",
    mix: { "get-linearizable": 60, put: 180, delete: 60 },
    settings: "keys: { count: 200, valueBytes: 4000 }\nclients: { watchersPerMember: 4, watchedKeys: 20 }",
  },
  {
    name: "controllers",
    mix: { "get-linearizable": 150, update: 150 },
    settings:
      "keys: { count: 200, valueBytes: 1000 }\nleases: { count: 60, ttl: 6s, keepAliveEvery: 2s, abandon: false }",
  },
  { name: "restart", mix: { "get-linearizable": 150, put: 150 }, settings: "", restarts: true },
];

/** The plans that are derived from all members, and from the last one alone. */
async function derivedPlans(cluster: TestCluster, { mix, settings, restarts }: KnownLoad): Promise<readonly Plan[]> {
  const open = { ratePerSecond: Object.values(mix).reduce((sum, rate) => sum + rate) };
  const phases = JSON.stringify([{ name: "steady", open, duration: "5m", mix }]);
  const workspace = new Workspace(`name: known\nseed: 1\n${settings}\nphases: ${phases}`);
  const load = workspace.run("--target", `endpoints=${cluster.endpoints.join()}`);
  try {
    await load.waitForStderr(/steady \d+\/300 s/);
    const sources = restarts ? [cluster.endpoints] : [cluster.endpoints, cluster.endpoints.slice(-1)];
    const interval = restarts ? "20s" : "12s";
    const inits = sources.map((urls) => new Faultline(["init", "-", "--from", urls.join(), "--interval", interval]));
    if (restarts) {
      await inits[0]?.waitForStderr(/reading them again/);
      await (await cluster.inject({ kill: { member: "follower" } })).heal();
    }
    return (await Promise.all(inits.map(({ ended }) => ended))).map(({ code, stdout, stderr }) => {
      assert.equal(code, 0, stderr);
      assert.equal(stdout.includes("restarted"), restarts === true);
      return parsePlan(stdout, "init", () => 1, BUILT_IN);
    });
  } finally {
    load.process.kill("SIGINT");
    await load.ended;
    workspace.remove();
  }
}

for (const target of process.argv.length > 2 ? process.argv.slice(2) : ["ts", "etcd", `etcd@${NEWEST_ETCD}`]) {
  const cluster = await launchCluster({ target });
  try {
    for (const load of LOADS)
      for (const { members, phases, keys, clients, leases } of await derivedPlans(cluster, load)) {
        const found: Readonly<Record<string, number>> = phases.at(-1)?.mix ?? {};
        const error = Math.max(
          ...Object.entries(load.mix).map(([name, rate]) => Math.abs((found[name] ?? 0) / rate - 1)),
        );
        const isClose = error <= TOLERANCE && members === 3;
        const rest = {
          ...found,
          members,
          keys: keys.count,
          valueBytes: keys.valueBytes,
          watchers: clients.watchersPerMember,
          watchedKeys: clients.watchedKeys,
          leases,
        };
        console.log(
          `${isClose ? "ok  " : "FAIL"} ${target} ${load.name}: off by ${(100 * error).toFixed(1)} %`,
          JSON.stringify(rest),
        );
        if (!isClose) process.exitCode = 1;
      }
  } finally {
    await cluster.stop();
  }
}
