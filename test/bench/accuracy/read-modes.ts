/** Holds the medians of `bench read-modes` against read-modes.go, which sends the same load with Go's client. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { PACKAGE_FOLDER } from "../../../src/harness/host/package.ts";
import { launchCluster } from "../../../src/index.ts";
import { Faultline, Workspace } from "../../support/faultline.ts";
import { killOnExit } from "../../support/resources.ts";
import type { Reading } from "./parts.ts";

const execute = promisify(execFile);

/** Three zones and a remote site, with large lists and 200 watchers. */
const PLAN = {
  name: "zones-and-lists",
  members: 4,
  topology: {
    sites: ["a", "b", "c", "dr"],
    rtt: "1.5ms",
    links: { "a/dr": "30ms", "b/dr": "30ms", "c/dr": "30ms" },
    leader: "a",
  },
  keys: { count: 1000, preload: true, valueBytes: 2048, perRange: 50 },
  clients: { deadline: "1s", watchersPerMember: 50 },
  phases: [
    {
      name: "steady",
      open: { ratePerSecond: 100 },
      duration: "20s",
      mix: { "get-linearizable": 55, range: 40, put: 5 },
    },
  ],
} as const;
/** The plan's mix, with each kind of read split between the modes. */
const MIX = { "get-linearizable": 27.5, "get-serializable": 27.5, range: 20, "range-serializable": 20, put: 5 };
/** As long as the benchmark measures this plan. */
const SECONDS = 30;

/** The medians at one site, in milliseconds, by the class of the request or "watch". */
type Medians = Readonly<Record<string, number>>;

/** One reading for each site and series, by its name. The two programs run one after the other, on a cluster each. */
export async function besideGoClient(target: string): Promise<ReadonlyMap<string, Reading>> {
  const workspace = new Workspace(JSON.stringify(PLAN));
  const truths = await goMedians(target, workspace);
  const page = await pageMedians(target, workspace);
  return new Map(
    PLAN.topology.sites.flatMap((site, i) =>
      Object.entries(page[i]).map(([series, ours]) => [`${series} at ${site}`, { ours, truth: truths[i][series] }]),
    ),
  );
}

async function pageMedians(target: string, { plan, reports }: Workspace): Promise<readonly Medians[]> {
  const run = new Faultline(["bench", "read-modes", plan, "--target", target, "--out", reports, "--json"]);
  killOnExit(run.process);
  const { code, stdout, stderr } = await run.ended;
  assert.equal(code, 0, stderr);
  const [{ bySite }] = JSON.parse(stdout).clusters;
  return PLAN.topology.sites.map((site) => {
    const { linearizable, serializable, lists, watch } = bySite.find(({ name }) => name === site);
    return {
      "get-linearizable": linearizable.p50Ns / 1e6,
      "get-serializable": serializable.p50Ns / 1e6,
      range: lists.linearizable.p50Ns / 1e6,
      "range-serializable": lists.serializable.p50Ns / 1e6,
      watch: watch.p50Ns / 1e6,
    };
  });
}

async function goMedians(target: string, { folder, reports }: Workspace): Promise<readonly Medians[]> {
  const program = join(folder, "read-modes");
  const source = join(PACKAGE_FOLDER, "test/bench/accuracy/read-modes.go");
  await execute("go", ["-C", join(PACKAGE_FOLDER, "workloads/apps/go"), "build", "-o", program, source]);
  const { members, topology, keys, clients, phases } = PLAN;
  await using cluster = await launchCluster({ target, members, topology, out: reports });
  assert.equal(await cluster.leader(), "n1");
  const load = {
    endpoints: cluster.endpoints,
    keys: keys.count,
    valueBytes: keys.valueBytes,
    keysPerList: keys.perRange,
    watchersPerMember: clients.watchersPerMember,
    ratePerSecond: phases[0].open.ratePerSecond,
    seconds: SECONDS,
    mix: MIX,
  };
  return JSON.parse((await execute(program, [JSON.stringify(load)], { timeout: 4 * SECONDS * 1000 })).stdout);
}
