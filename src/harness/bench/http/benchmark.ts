/** Measures the JSON gateway of each target in both read modes, in alternating rounds. */
import { randomBytes } from "node:crypto";
import { evidenceOfLogs } from "../../checks/logs.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import { requireSockets } from "../../host/open-files.ts";
import { isSaturated } from "../../load/saturation.ts";
import { membersCpuMicros } from "../../metrics/cpu.ts";
import type { Span } from "../../metrics/intervals.ts";
import { SpanSet } from "../../metrics/span-set.ts";
import type { RunEvent } from "../../model/events.ts";
import { formatCount, formatRate } from "../../model/format.ts";
import { STANDARD_PERCENTILES } from "../../model/metric.ts";
import type { ReadMode } from "../../model/operations.ts";
import { decideOutcome, type Evidence, interruptEvidence, type Outcome } from "../../model/outcome.ts";
import type { RequestSummary } from "../../model/samples.ts";
import type { WaitMeter } from "../../run/observe/wait-meter.ts";
import { evidenceOfFailure, Series, type SeriesContext } from "../../run/series/series.ts";
import { READ_MODES } from "../read-modes/options.ts";
import { hostLimitText, nowNs, waitMeterOf } from "../stalls.ts";
import type { BenchTarget } from "../target.ts";
import { type OpenCluster, type OpenOptions, withOpenCluster, writeKey } from "./connect.ts";
import { Reads, runRound } from "./round.ts";

const ROUND_MS = 2000;
const TIMEOUT_MS = 2000;

interface HttpOptions extends OpenOptions {
  readonly targets: readonly BenchTarget[];
  readonly connections: number;
  /** The measured time for each read mode on each target. */
  readonly durationMs: number;
}

/** One read mode on one target, as `bench http --json` prints it. Latencies cover the successful reads. */
export interface HttpMeasurement extends RequestSummary {
  readonly target: string;
  readonly mode: ReadMode;
  /** The number of errors by reason. */
  readonly errors: Readonly<Record<string, number>>;
  /** User and system time of all members per read; null if a member does not report it. */
  readonly serverCpuMicrosPerOperation: number | null;
  /** The load generator was saturated, so the gateway may be faster. */
  readonly generatorWasLimit: boolean;
  /** Says how the host stalled the members. Null if it did not, or if they run elsewhere. */
  readonly hostLimit: string | null;
}

export interface HttpResult {
  readonly outcome: Outcome;
  readonly measurements: readonly HttpMeasurement[];
}

/** Measures one target after the other. A target that fails does not stop the others. */
export async function benchmarkHttp(options: HttpOptions, context: SeriesContext): Promise<HttpResult> {
  const { targets } = options;
  // Without a descriptor for each connection, a round never ends.
  requireSockets(options.connections);
  const series = new Series(context);
  const measurements: HttpMeasurement[] = [];
  const evidence: Evidence[] = [];
  for (const index of series.steps(targets.length)) {
    const target = targets[index] as BenchTarget;
    const logEvents: RunEvent[] = [];
    const watched = { ...options, onLogEvent: (event: RunEvent) => logEvents.push(event) };
    const { result, error } = await series.run(null, () => measureTarget(target, watched, context));
    evidence.push(...evidenceOfLogs(target.name, logEvents));
    if (error !== null) evidence.push(...evidenceOfFailure(target.name, error));
    else {
      measurements.push(...result.measurements);
      evidence.push(...evidenceOfTarget(target.name, result));
    }
  }
  const expected = targets.map(({ name }) => name);
  const outcome = decideOutcome(expected, [...interruptEvidence("bench", context.interruption.by), ...evidence]);
  return { outcome, measurements };
}

interface TargetResult {
  readonly measurements: readonly HttpMeasurement[];
  readonly crashed: readonly string[];
}

function measureTarget(target: BenchTarget, options: HttpOptions, context: SeriesContext): Promise<TargetResult> {
  return withOpenCluster(target, options, context, async (open) => {
    const waits = waitMeterOf([open.cluster], target.plan);
    const measurements = await measureModes({ ...open, waits }, target, options, context).finally(() => waits.stop());
    const crashed = open.cluster.members.flatMap(({ name, hasCrashed }) => (hasCrashed ? name : []));
    return { measurements, crashed };
  });
}

async function measureModes(
  open: OpenCluster & { readonly waits: WaitMeter },
  target: BenchTarget,
  { connections, valueBytes, durationMs }: HttpOptions,
  { progress, interruption: { signal } }: SeriesContext,
): Promise<readonly HttpMeasurement[]> {
  const { cluster, waits } = open;
  const value = randomBytes(valueBytes);
  await writeKey(open, value);
  const rounds = Math.ceil(durationMs / ROUND_MS);
  const settings = {
    endpoints: cluster.members.map(({ directClientEndpoint }) => directClientEndpoint),
    tls: cluster.tls ?? {},
    key: open.key.toString("base64"),
    value: value.toString("base64"),
    connections,
    durationMs: durationMs / rounds,
    timeoutMs: TIMEOUT_MS,
    signal,
  };
  const totals = READ_MODES.map((mode) => ({
    mode,
    reads: new Reads(),
    cpuMicros: 0 as number | null,
    spans: [] as Span[],
  }));
  // Round 0 is a warm-up. The order of the modes alternates, so that drift of the host affects both alike.
  for (let round = 0; round <= rounds; round++)
    for (const total of round % 2 === 0 ? totals : totals.toReversed()) {
      if (signal.aborted) break;
      progress.status(
        `${target.name}: ${total.mode} reads, ${round === 0 ? "warm-up" : `round ${round} of ${rounds}`}`,
      );
      const token = await currentToken(open);
      const before = await cpuSeconds(cluster);
      const serializable = total.mode === "serializable";
      const startNs = nowNs();
      await runRound({ ...settings, token, serializable }, round === 0 ? new Reads() : total.reads);
      if (round === 0) continue;
      total.spans.push({ startNs, endNs: nowNs() });
      const used = membersCpuMicros(before, await cpuSeconds(cluster));
      total.cpuMicros = used === null || total.cpuMicros === null ? null : total.cpuMicros + used;
    }
  const hostStalls = waits.stalls([], new SpanSet([]));
  return totals.map(({ mode, reads: { tally, reasons, elapsedMs, busyMs, responses }, cpuMicros, spans }) => ({
    target: target.name,
    mode,
    ...tally.summary(elapsedMs * 1e6, STANDARD_PERCENTILES),
    errors: Object.fromEntries([...reasons].sort(([, a], [, b]) => b - a)),
    serverCpuMicrosPerOperation: cpuMicros === null || tally.ok === 0 ? null : cpuMicros / responses,
    generatorWasLimit: elapsedMs > 0 && isSaturated(busyMs / elapsedMs),
    hostLimit: hostLimitText(hostStalls, spans, waits.hiddenCpuLimit),
  }));
}

/** The token to send; null if authentication is off. A gRPC read first makes the login renew an expired token. */
async function currentToken({ cluster }: OpenCluster): Promise<string | null> {
  const [login, [member]] = [cluster.logins?.operator, cluster.members];
  if (login === undefined || member === undefined) return null;
  await cluster.servesLinearizable(member.name, TIMEOUT_MS);
  return login.token ?? null;
}

async function cpuSeconds(cluster: Cluster): Promise<Readonly<Record<string, number | null>>> {
  const read = async (name: string) => [name, (await cluster.scrape(name, TIMEOUT_MS))?.cpuSeconds ?? null] as const;
  return Object.fromEntries(await Promise.all(cluster.members.map(({ name }) => read(name))));
}

/** No fault is injected and a closed loop cannot overload the store, so a single error fails the benchmark. */
export function evidenceOfTarget(subject: string, { measurements, crashed }: TargetResult): readonly Evidence[] {
  const problems = measurements.flatMap(({ mode, ok, failed, errors }): Evidence[] => {
    const reasons = Object.entries(errors).map(([reason, times]) => `${formatCount(times)} × ${reason}`);
    const summary = `${subject}: ${formatCount(failed)} of ${formatCount(ok + failed)} ${mode} reads failed (${reasons[0]})`;
    if (failed > 0) return [{ subject, kind: "liveness", summary, details: reasons.slice(1) }];
    return ok > 0
      ? []
      : [
          {
            subject,
            kind: "inconclusive",
            cause: "too-few-samples",
            summary: `${subject}: no ${mode} read was measured`,
          },
        ];
  });
  if (crashed.length > 0)
    problems.push({ subject, kind: "crash", summary: `${subject}: ${crashed.join(", ")} crashed` });
  const rates = measurements.map(
    ({ mode, perSecond, generatorWasLimit }) =>
      `${generatorWasLimit ? "at least " : ""}${formatRate(perSecond)} ${mode}`,
  );
  return problems.length > 0 ? problems : [{ subject, kind: "pass", summary: `${subject}: ${rates.join(", ")}` }];
}
