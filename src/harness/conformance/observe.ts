/** Divides a target's rows among its clusters: the main one, those with certificates or tokens, and the gateway's. */
import { join } from "node:path";
import type { BenchTarget } from "../bench/target.ts";
import { BUILT_IN } from "../registry.ts";
import { type ClusterSetup, type Observations, observeRows, runOnCluster } from "./clusters.ts";
import { isGatewayRow, whyRefusedByGateway } from "./gateway.ts";
import { withOddErrors } from "./odd-errors.ts";
import type { Row } from "./row.ts";
import { runSecuredRows, whyInapplicable } from "./secured.ts";
import { type Subject, withSubject } from "./subject.ts";

interface ObservedTarget {
  /** The first cluster. It has stopped, so only its facts are of use. */
  readonly subject: Subject;
  readonly observations: Observations;
}

/** Whether the target is a build of Go etcd or etcd-ts that faultline launches without a target file. */
export function isEtcd({ plan: { target }, registry }: Pick<BenchTarget, "plan" | "registry">): boolean {
  const kind = registry.targets.find(({ name }) => name === target.kind);
  return kind?.implementation !== undefined && BUILT_IN.targets.includes(kind);
}

/** Why the target cannot be set up for a row, or null. */
export function whyNotRun(row: Row, { plan }: BenchTarget, { security, store }: Subject): string | null {
  return whyInapplicable(row, plan, security) ?? whyRefusedByGateway(row, store.hasCertificate);
}

/** Observes each row that the target can be set up for. Rejects if its first cluster cannot be started or reached. */
export async function observeTarget(
  rows: readonly Row[],
  given: Omit<ClusterSetup, "onRow" | "logsFolderOf">,
  logsFolder: (() => string) | undefined,
): Promise<ObservedTarget> {
  const { target, context } = given;
  const started = new Set<Row>();
  const setup: ClusterSetup = {
    ...given,
    onRow: (row) =>
      context.progress.status(`${target.name}: row ${started.add(row).size} of ${rows.length}, ${row.id}`),
    logsFolderOf: logsFolder && (({ id }) => join(logsFolder(), id)),
  };
  const main = rows.filter((row) => row.security === undefined && !isGatewayRow(row));
  const observeRest = (subject: Subject): Promise<Observations> =>
    observeOnFurtherClusters(
      rows.filter((row) => !main.includes(row) && whyNotRun(row, target, subject) === null),
      setup,
    );
  let rest: Promise<Observations> | undefined;
  let restEnded: Promise<unknown> | undefined;
  try {
    const { subject, begun } = await withSubject(target, setup, context, async (subject) => {
      // Much of the time goes into waiting for leases, elections and launches. Two clusters of another store might
      // share a port or a database, so only etcd's overlap.
      if (isEtcd(target)) rest = observeRest(subject);
      restEnded = Promise.allSettled([rest]);
      return { subject, begun: await runOnCluster(main, subject, { ...setup, logsFolderOf: logsFolder }) };
    });
    const ofMain = await observeRows(main, setup, begun);
    const ofRest = await (rest ?? observeRest(subject));
    return { subject, observations: withOddErrors(new Map([...ofMain, ...ofRest])) };
  } finally {
    await restEnded;
  }
}

/** These clusters have no outages, and get the minimum of load: the main one has tested the guarantees. */
async function observeOnFurtherClusters(rows: readonly Row[], main: ClusterSetup): Promise<Observations> {
  const setup = { ...main, target: { ...main.target, plan: { ...main.target.plan, faults: [] } }, loadMs: 0 };
  const secured = await runSecuredRows(
    rows.filter((row) => !isGatewayRow(row)),
    setup,
  );
  return new Map([...secured, ...(await observeRows(rows.filter(isGatewayRow), setup))]);
}
