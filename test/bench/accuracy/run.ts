/** Measures an open loop with the whole `faultline run` command, as a user would. */
import assert from "node:assert/strict";
import type { LatencySummary } from "../../../src/harness/model/samples.ts";
import { type Faultline, Workspace } from "../../support/faultline.ts";
import { killOnExit } from "../../support/resources.ts";
import { type Request, VALUE_BYTES } from "../generator/shape.ts";

export interface Load {
  readonly rate: number;
  /** The length of the measured phase, and of the warm-up before it. */
  readonly seconds: number;
}

interface RunOptions extends Load {
  readonly target: string;
  readonly request: Request;
  readonly members?: number;
  readonly arrivals?: "even" | "poisson";
  readonly preload?: boolean;
  /** Keeps up the same load before and after the measured phase, for a second run that starts at another time. */
  readonly hasMargins?: boolean;
  /** Starts with the measured phase. */
  readonly meanwhile?: (run: Faultline) => Promise<void>;
}

/** At a low rate, a JIT compiler would still be at work during the measurement. */
const WARM_UP_RATE = 2000;
/** Longer than a launch. */
const MARGIN = "4s";

export function endpointsOf(ports: readonly number[]): string {
  return `endpoints=${ports.map((port) => `http://127.0.0.1:${port}`).join()}`;
}

/** The latency that the run reports. Rejects if a request failed. */
export async function reportedLatency(options: RunOptions): Promise<LatencySummary> {
  const { target, request, rate, seconds, members = 1, arrivals = "poisson", preload = true, meanwhile } = options;
  const phase = { duration: `${seconds}s`, mix: { [request]: 1 } };
  const steady = { ...phase, name: "steady", open: { ratePerSecond: rate, arrivals } };
  const margin = (name: string) => ({ ...steady, name, duration: MARGIN, measured: false });
  const plan = {
    name: "accuracy",
    members,
    keys: { count: 1, valueBytes: VALUE_BYTES, preload },
    clients: { connectionsPerMember: 1, watchersPerMember: 0, deadline: "5s" },
    phases: [
      { ...phase, name: "warm-up", open: { ratePerSecond: WARM_UP_RATE }, measured: false },
      ...(options.hasMargins === true ? [margin("before"), steady, margin("after")] : [steady]),
    ],
  };
  const workspace = new Workspace(JSON.stringify(plan));
  const run = workspace.run("--target", target, "--json");
  killOnExit(run.process);
  await run.waitForStderr(/phase "steady" begins/);
  await meanwhile?.(run);
  const { stdout, stderr } = await run.ended;
  const requests = JSON.parse(stdout).samples?.total.requests;
  assert.ok(requests?.ok > 0 && requests.failed + requests.unknown === 0, stderr);
  return requests.latency;
}
