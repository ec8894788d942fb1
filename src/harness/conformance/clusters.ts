/**
 * Runs rows on as many clusters as it takes. A crash or a missing response is an incident: it ends the cluster, so
 * that it affects no later row, and its row is tried again on a new one.
 */
import { nodeClock } from "../../env/node/clock.ts";
import { pollUntil } from "../../env/poll.ts";
import type { BenchTarget } from "../bench/target.ts";
import { isExternal } from "../model/plan.ts";
import { exitCodeOfError } from "../run/error.ts";
import type { SeriesContext } from "../run/series/series.ts";
import { GATEWAY_SERVED, isGatewayRow } from "./gateway.ts";
import type { Crash, RowObservation } from "./result.ts";
import type { Row } from "./row.ts";
import { notTested, runRows } from "./runner.ts";
import { type Subject, type SubjectOptions, withSubject } from "./subject.ts";

/** After this many, the remaining rows are not attempted: each might wait for the whole timeout. */
const INCIDENTS_MAX = 5;
/** A dying process loses its connections before its exit is reported. */
const EXIT_WAIT = { clock: nodeClock, intervalMs: 50, timeoutMs: 3000 } as const;

export type Observations = ReadonlyMap<Row, RowObservation>;

/** How the clusters of some rows are launched and used. */
export interface ClusterSetup extends SubjectOptions {
  readonly target: BenchTarget;
  readonly context: SeriesContext;
  readonly loadMs: number;
  /** Whether the row of an incident is tried again. */
  readonly repeatsIncidents: boolean;
  readonly onRow: (row: Row) => void;
  /** The folder for the logs of a cluster on which this row was the first that is not supported. Default: none. */
  readonly logsFolderOf?: ((row: Row) => string) | undefined;
}

/** Observes each row. `begun` is what a first cluster has shown already. Rejects only for a bug in faultline. */
export async function observeRows(
  rows: readonly Row[],
  setup: ClusterSetup,
  begun?: Observations,
): Promise<Observations> {
  const observations = new Map<Row, RowObservation>();
  while (observations.size < rows.length) {
    const pending = rows.slice(observations.size);
    const reason = whyStopped(observations);
    if (reason !== null) return new Map([...observations, ...allAs(pending, notTested("stopped", reason))]);
    const ofCluster = observations.size === 0 && begun !== undefined ? begun : await runOnNewCluster(pending, setup);
    const earlier: Row[] = [];
    for (const [row, observation] of ofCluster) {
      const isDoubtful = needsRepeat(observation, setup);
      observations.set(row, isDoubtful ? await repeat(row, observation, earlier, setup) : observation);
      earlier.push(row);
    }
  }
  return observations;
}

/** Observes the rows in their order, up to the first incident. An external cluster cannot be replaced, and goes on. */
export async function runOnCluster(rows: readonly Row[], subject: Subject, setup: ClusterSetup): Promise<Observations> {
  const observations = new Map<Row, RowObservation>();
  for (const row of rows) {
    const observation = await observeRow(row, subject, setup);
    observations.set(row, observation);
    const isSpent = isIncident(observation) && !isExternal(setup.target.plan.target);
    if (isSpent || whyStopped(observations) !== null) break;
  }
  const [failed] = [...observations].find(([, { status }]) => status !== "supported") ?? [];
  if (failed !== undefined && setup.logsFolderOf !== undefined) subject.keepLogsIn?.(setup.logsFolderOf(failed));
  return observations;
}

async function runOnNewCluster(rows: readonly Row[], setup: ClusterSetup): Promise<Observations> {
  const { target, context } = setup;
  const { signal } = context.interruption;
  const interrupted = allAs(rows, notTested("stopped", "interrupted"));
  if (signal.aborted) return interrupted;
  try {
    return await withSubject(target, setup, context, (subject) => runOnCluster(rows, subject, setup));
  } catch (error) {
    if (exitCodeOfError(error) === null) throw error;
    const [cause] = (error as Error).message.split("\n");
    return signal.aborted ? interrupted : allAs(rows, notTested("prerequisite", `its cluster did not start: ${cause}`));
  }
}

async function observeRow(row: Row, subject: Subject, setup: ClusterSetup): Promise<RowObservation> {
  const { secured, outage, withoutQuorum, nearQuota } = subject;
  const { target, context, loadMs, onRow } = setup;
  const signal = AbortSignal.any([context.interruption.signal, ...(nearQuota ? [nearQuota] : [])]);
  const store = isGatewayRow(row) ? subject.store.throughGateway() : subject.store;
  const observations = await runRows([row], { store, secured, outage, withoutQuorum, loadMs, signal }, onRow);
  const observation = observations.get(row) as RowObservation;
  // A store may restart itself with the code 0, but not because of a bad certificate or token.
  const isSecured = row.security !== undefined;
  const exits = (): readonly Crash[] => subject.exits(isSecured ? "unplanned" : "crashed");
  const hasFailedEarly = observation.cause === "no-response" && observation.durationMs < setup.timeoutMs;
  if (hasFailedEarly && !isExternal(target.plan.target))
    await pollUntil(async () => exits()[0] ?? null, { ...EXIT_WAIT, signal });
  const crashes = exits();
  const [first] = crashes;
  if (first === undefined) return observation;
  return { ...(isSecured ? withExit(observation, first) : observation), crashes };
}

/** An exit makes a secured row wrong. An earlier difference stays, so that a known crash cannot excuse it. */
export function withExit(observation: RowObservation, { member, reason }: Crash): RowObservation {
  if (observation.status === "wrong") return { ...observation, exited: member };
  const { exchanges, durationMs } = observation;
  const difference = { kind: "exit", method: exchanges.at(-1)?.method ?? "", reason } as const;
  return { status: "wrong", detail: `${member} crashed: ${reason}`, difference, exited: member, exchanges, durationMs };
}

function isIncident({ cause, crashes }: RowObservation): boolean {
  return cause === "no-response" || crashes !== undefined;
}

/** On an external cluster, the network or other clients may be the cause every time. */
function needsRepeat(observation: RowObservation, { repeatsIncidents, target }: ClusterSetup): boolean {
  return (
    repeatsIncidents && isIncident(observation) && observation.exited === undefined && !isExternal(target.plan.target)
  );
}

/**
 * Tries a row alone, and then after the `earlier` rows of its cluster, whose state the incident may need. A try that
 * passes does not clear the row, because a deadlock or a race need not occur every time.
 */
async function repeat(
  row: Row,
  first: RowObservation,
  earlier: readonly Row[],
  setup: ClusterSetup,
): Promise<RowObservation> {
  const hasCrashed = first.crashes !== undefined;
  for (const before of earlier.length === 0 ? [[]] : [[], earlier]) {
    const incident = hasCrashed ? `a member crashed during ${row.id}` : `${row.id} got no response`;
    const how = before.length === 0 ? "alone" : "after the same rows";
    setup.context.progress.log(`${incident}; trying it ${how} on a new cluster`);
    const observations = await runOnNewCluster([...before, row], { ...setup, logsFolderOf: undefined });
    const again = observations.get(row);
    const crashes = [...observations.values()].flatMap((one) => one.crashes ?? []);
    const repeated = { after: before.map(({ id }) => id) };
    if (crashes.length > 0)
      return { ...first, crashes: [...(first.crashes ?? []), ...crashes], ...(hasCrashed && { repeated }) };
    if (hasCrashed) continue;
    if (again?.cause === "no-response") return { ...first, repeated };
    if (again?.status === "wrong" && again.unread !== true) return again;
  }
  return first;
}

function whyStopped(observations: Observations): string | null {
  if ((observations.get(GATEWAY_SERVED)?.status ?? "supported") !== "supported") return "no gateway responds";
  const { length } = [...observations.values()].filter(isIncident);
  return length < INCIDENTS_MAX ? null : `the store did not respond in ${length} earlier rows`;
}

function allAs(rows: readonly Row[], observation: RowObservation): Observations {
  return new Map(rows.map((row) => [row, observation]));
}
