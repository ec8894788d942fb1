/** The commands that launch clusters or simulate them. Their durations are fixed, so the load is what grows. */
import { between, type Call, type Case, type Place } from "../case.ts";
import { suiteHistory } from "../inputs/folders.ts";
import { LOAD_SECONDS, loadPlan } from "../inputs/plans.ts";

/** A busy host makes a verdict INCONCLUSIVE, although the command has done all of its work. */
const PASS_OR_BUSY = [0, 3];
const RATE = "requests/s";
/** Its members serve stale reads as linearizable ones, which a partition shows at once. */
const MUTANT = "mutant:read-locally";

function run(place: Place, plan: object, requests: number, ...flags: readonly string[]): Call {
  return {
    args: [place.write("plan.yaml", plan), "--json", ...flags],
    exitCodes: PASS_OR_BUSY,
    // The arrivals are random.
    proof: (stdout) => JSON.parse(stdout).samples.total.requests.ok > 0.5 * requests,
  };
}

function failingPlan(place: Place, rate: number): string {
  const faults = [{ partition: { isolate: "follower" }, at: "200ms", duration: "1s" }];
  const plan = loadPlan(place, rate, { target: MUTANT, members: 3, faults, keys: { count: 4 } });
  return place.write("plan.yaml", { ...plan, clients: { deadline: "500ms" }, checks: ["linearizable"] });
}

/** A plan whose application prints `lines` lines of `length` characters, and then takes the lead. */
function withApplication(place: Place, lines: number, length: number): Call {
  const script = `console.log(("x".repeat(${length}) + "\\n").repeat(${lines}) + "it became leader")`;
  const command = [process.execPath, "-e", `${script}; setInterval(() => {}, 1e6)`];
  const apps = [{ name: "app", command, ready: { line: "leader$" }, leads: { from: ".*became leader" } }];
  return run(place, loadPlan(place, 50, { apps, checks: ["linearizable"] }), 50 * LOAD_SECONDS, "--trust");
}

/** What else grows in a plan, beside a light load. */
const GROWING: readonly (readonly [variant: string, small: Case["small"], more: (size: number) => object])[] = [
  ["a preload", [10_000, "keys"], (count) => ({ keys: { count, preload: true } })],
  ["watchers", [200, "watchers"], (watchersPerMember) => ({ clients: { watchersPerMember } })],
  ["leases", [200, "leases"], (count) => ({ leases: { count, ttl: "30s", keepAliveEvery: "1s", abandon: false } })],
  ["the workload api", [200, "steps/s"], (ratePerSecond) => ({ api: { ratePerSecond, clients: 20 } })],
];

export const RUN_CASES: readonly Case[] = [
  ...Object.entries({
    "a load": {},
    "in epochs": { epochs: { every: "1s" } },
    "a fault on three members": { members: 3, faults: [{ pause: { member: "follower" }, duration: "300ms" }] },
  }).map(([variant, more]) => ({
    name: `faultline run: ${variant}`,
    small: [400, RATE],
    least: 20,
    prepare: (place, rate) => run(place, loadPlan(place, rate, more), rate * LOAD_SECONDS),
  })),
  ...GROWING.map(([variant, small, more]) => ({
    name: `faultline run: ${variant}`,
    small,
    prepare: (place, size) => run(place, loadPlan(place, 100, more(size)), 100 * LOAD_SECONDS),
  })),
  {
    name: "faultline run: a long line of an application",
    small: [8000, "characters"],
    prepare: (place, length) => withApplication(place, 1, length),
  },
  {
    name: "faultline run: the output of an application",
    // The harness discards what an instance prints beyond 4 MiB in a second, so the large input stays below that.
    small: [3000, "lines"],
    prepare: (place, lines) => withApplication(place, lines, between(place.prng("line"), 40, 120)),
  },
  {
    name: "faultline suite: with a history",
    small: [100, "suite runs"],
    async prepare(place, suiteRuns) {
      const plans = [{ plan: place.write("plan.yaml", loadPlan(place, 200)), metrics: ["put.steady.p50"] }];
      const suite = place.write("suite.yaml", { name: "nightly", budget: "5m", mustFail: null, plans });
      return {
        args: [suite, "--out", await suiteHistory(place, suiteRuns), "--seed", place.seed, "--json"],
        exitCodes: PASS_OR_BUSY,
        proof: (stdout) => JSON.parse(stdout).runs[0].report !== null,
      };
    },
  },
  {
    name: "faultline conformance",
    small: [50, "ms of load"],
    least: null,
    prepare: (_, ms) => ({
      args: ["--members", 1, "--duration", `${ms}ms`, "--skip", "lease,cluster-wide", "--json"],
      exitCodes: PASS_OR_BUSY,
      proof: (stdout) => JSON.parse(stdout).targets[0].rows.length > 50,
    }),
  },
  {
    name: "faultline bench capacity",
    small: [200, RATE],
    least: null,
    prepare: (place, rate) => ({
      args: [
        ...[place.write("plan.yaml", loadPlan(place, rate)), "--max-rate", rate, "--step", "1s", "--budget", "30s"],
        ...["--threshold", "request.run.p50 < 2s", "--json"],
      ],
      exitCodes: PASS_OR_BUSY,
      proof: (stdout) =>
        JSON.parse(stdout).searches[0].steps.length > 0 && JSON.parse(stdout).searches[0].missedAt === null,
    }),
  },
  {
    name: "faultline bench read-modes",
    small: [100, RATE],
    least: null,
    prepare: (_, rate) => ({
      args: ["--target", "ts", "--members", 1, "--rate", rate, "--budget", "10s", "--json"],
      exitCodes: PASS_OR_BUSY,
      proof: (stdout) => JSON.parse(stdout).figures.some(({ mode }) => mode === "serializable"),
    }),
  },
  {
    name: "faultline bench http",
    small: [10, "connections"],
    least: null,
    prepare: (_, connections) => ({
      args: ["--members", 1, "--connections", connections, "--duration", "1s", "--json"],
      exitCodes: PASS_OR_BUSY,
      proof: (stdout) => JSON.parse(stdout).measurements.length === 2,
    }),
  },
  {
    // A slow disk fails, and is measured all the same.
    name: "faultline bench disk",
    prepare: () => ({ args: [".", "--budget", "2s"], exitCodes: [0, 1, 3], proof: /p99/ }),
  },
  {
    name: "faultline compare",
    small: [500, "keys"],
    least: null,
    prepare(place, keys) {
      const costs = { keys, leases: 10, leaseKeys: 10, watches: 10, users: 1, cases: ["get", "put"] };
      const plan = place.write("costs.yaml", { name: "costs", members: 1, costs });
      return {
        args: ["ts", "ts", "--plan", plan, "--budget", "1m", "--seed", place.seed, "--json"],
        exitCodes: PASS_OR_BUSY,
        proof: (stdout) => JSON.parse(stdout).pairs.length > 0,
      };
    },
  },
  {
    name: "faultline hunt",
    prepare: (place) => ({
      args: ["--plans", 1, "--seed", place.seed, "--skip-shrinking", "--json"],
      exitCodes: PASS_OR_BUSY,
      proof: (stdout) => JSON.parse(stdout).plans === 1,
    }),
  },
  {
    name: "faultline shrink",
    small: [200, RATE],
    least: null,
    prepare: (place, rate) => ({ args: [failingPlan(place, rate), "--runs", 2, "--jobs", 1], proof: /shrunk\.yaml/ }),
  },
  {
    name: "faultline fixed",
    small: [200, RATE],
    least: null,
    prepare: (place, rate) => ({
      args: [failingPlan(place, rate), "--old", MUTANT, "--new", "ts", "--old-rate", "200/200", "--json"],
      exitCodes: PASS_OR_BUSY,
      proof: (stdout) => JSON.parse(stdout).new.runs > 0 && JSON.parse(stdout).new.failed === 0,
    }),
  },
  {
    name: "faultline up",
    prepare: () => ({ args: ["--json"], until: /"endpoints"/, proof: /127\.0\.0\.1/ }),
  },
  {
    name: "faultline sim",
    small: [1, "seeds"],
    least: null,
    prepare: (place, seeds) => ({
      args: ["--seeds", seeds, "--base", place.seed],
      proof: new RegExp(`${seeds} seed`),
    }),
  },
];
