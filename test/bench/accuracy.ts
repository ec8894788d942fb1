/**
 * Holds the latencies that `faultline run` reports against outside truths (`npm run bench:accuracy`), on Go etcd and on
 * etcd-ts: etcd's own `benchmark` tool, a server with a known delay, a cluster that faultline did not launch, and a
 * freeze of known length. Holds those of `bench read-modes` against a program with Go's client. Needs Linux and Go.
 *
 * `--only tool,delay,launched,freeze,read-modes` and `--stores ts,etcd` select what is measured. `--rates 200,2000` and
 * `--seconds N` set the load of all parts but the last. `--smoke` only verifies that those run, and builds nothing.
 * `--json` prints machine-readable results.
 */
import { parseArgs } from "node:util";
import { NEWEST_ETCD } from "../../src/harness/model/newest-etcd.ts";
import { findGoEtcd } from "../../src/harness/targets/go-etcd.ts";
import {
  acrossFreeze,
  besideEndpoints,
  besideKnownDelay,
  besideTool,
  DELAY_MS,
  type Reading,
  type Store,
} from "./accuracy/parts.ts";
import { besideGoClient } from "./accuracy/read-modes.ts";
import type { Load } from "./accuracy/run.ts";
import { findTool } from "./generator/etcd-tool.ts";
import { type Measurement, measurementsJson, measurementsTable, type Target } from "./store/measurements.ts";
import "../support/no-downloads.ts";

const PARTS = ["tool", "delay", "launched", "freeze", "read-modes"];
/** Above this rate, two clusters of three members would measure how they share two cores. */
const THREE_MEMBERS_RATE_MAX = 500;

const { values: flags } = parseArgs({
  options: {
    smoke: { type: "boolean", default: false },
    json: { type: "boolean", default: false },
    only: { type: "string" },
    stores: { type: "string" },
    rates: { type: "string" },
    seconds: { type: "string" },
  },
});
const parts = flags.only?.split(",") ?? (flags.smoke ? PARTS.slice(0, -1) : PARTS);
const unknown = parts.find((part) => !PARTS.includes(part));
if (unknown !== undefined) throw new Error(`--only: unknown part ${unknown} (expected ${PARTS.join()})`);
const seconds = Number(flags.seconds ?? (flags.smoke ? 2 : 8));
const loads = (flags.rates ?? (flags.smoke ? "600" : "200,2000"))
  .split(",")
  .map((rate) => ({ rate: Number(rate), seconds }));
if (!loads.every(({ rate }) => seconds >= 2 && rate * seconds > 1000))
  throw new Error("--rates and --seconds: a p99 across the freeze needs 2 seconds and more than 1,000 requests");

function log(text: string): void {
  process.stderr.write(`${text}\n`);
}

const storeNames = (flags.stores ?? (flags.smoke ? "ts" : "ts,etcd")).split(",");
if (!storeNames.every((name) => name === "ts" || name === "etcd"))
  throw new Error("--stores: expected ts, etcd or both");
const stores: Store[] = storeNames.includes("ts") ? [{ target: "ts", program: { kind: "ts" } }] : [];
if (storeNames.includes("etcd")) {
  const context = { environment: process.env, log, signal: new AbortController().signal };
  const etcd = await findGoEtcd({ kind: "version", version: NEWEST_ETCD }, context);
  stores.unshift({ target: `etcd@${NEWEST_ETCD}`, program: { kind: "etcd", ...etcd } });
}

const measurements: Measurement[] = [];

async function atEachRate(section: string, subject: string, target: Target, read: (load: Load) => Promise<Reading>) {
  for (const load of loads) {
    const name = `${subject}, ${load.rate}/s`;
    const { ours, truth } = await read(load);
    log(`${section}, ${name}: ${ours.toFixed(3)} ms against ${truth.toFixed(3)} ms`);
    measurements.push({ section, name, unit: "ms", ours, theirs: truth, target });
  }
}

if (parts.includes("tool")) {
  const tool = await findTool(!flags.smoke, log);
  const target = { kind: "ratio-at-most", value: 1.15 } as const;
  if (tool === null) log("skipped: etcd's benchmark tool is not built on this machine");
  else
    for (const store of stores)
      await atEachRate("p50 beside etcd's benchmark", store.target, target, (load) => besideTool(store, load, tool));
}
if (parts.includes("delay"))
  await atEachRate("p50 of a known delay", `${DELAY_MS} ms`, { kind: "within", value: 0.15 }, besideKnownDelay);
if (parts.includes("launched"))
  for (const store of stores)
    await atEachRate("p50 launched, beside endpoints=", store.target, { kind: "within", value: 0.1 }, (load) =>
      besideEndpoints(store, load, load.rate <= THREE_MEMBERS_RATE_MAX ? 3 : 1),
    );
if (parts.includes("freeze"))
  for (const frozen of ["store", "generator"] as const)
    for (const store of stores)
      await atEachRate(`p99 with a frozen ${frozen}`, store.target, { kind: "within", value: 0.05 }, (load) =>
        acrossFreeze(store, load, frozen),
      );
if (parts.includes("read-modes"))
  for (const store of stores)
    for (const [name, { ours, truth }] of await besideGoClient(store.target)) {
      // A tenth or 0.3 ms, whichever is more.
      const target = { kind: "within", value: Math.max(0.1, 0.3 / truth) } as const;
      const section = `p50 of bench read-modes beside Go's client, ${store.target}`;
      measurements.push({ section, name, unit: "ms", ours, theirs: truth, target });
    }

if (flags.json)
  console.log(JSON.stringify({ node: process.version, figures: measurementsJson(measurements) }, null, 2));
else console.log(measurementsTable(measurements, ["faultline", "truth"]));
if (flags.smoke) log("smoke run: too short for meaningful results");
