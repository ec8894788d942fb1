/**
 * Compares etcd-ts with Go etcd, using the harness's differential test:
 *
 *   npm run program -- system/differential [--seed S] [--seeds N] [--against etcd,VERSION] [--scenarios keys,auth]
 *
 * `etcd` is the binary on the PATH; a version is taken from the cache, or built. Unlike `conformance`, this fails for a
 * difference between the two stores. With an odd seed, etcd-ts runs with tiny knobs.
 */
import { randomInt } from "node:crypto";
import { parseArgs } from "node:util";
import { withSeriesContext } from "../../../src/commands/shared/series-context.ts";
import { StatusCode } from "../../../src/grpc/status.ts";
import { type Build, buildOf } from "../../../src/harness/conformance/differential/build.ts";
import type { Change, Tolerance } from "../../../src/harness/conformance/differential/compare.ts";
import { testDifferential } from "../../../src/harness/conformance/differential/differential.ts";
import { evidenceOfDifferential } from "../../../src/harness/conformance/differential/evidence.ts";
import { NEWEST_ETCD } from "../../../src/harness/model/newest-etcd.ts";
import { allEnded } from "../../../src/harness/run/launch/with-cluster.ts";
import { clusterPlanText } from "../../../src/harness/run/managed-cluster.ts";
import { loadPlanText } from "../../../src/harness/run/plan-file.ts";
import type { SeriesContext } from "../../../src/harness/run/series/series.ts";
import "../../support/no-downloads.ts";
import { temporaryFolder } from "../../support/resources.ts";

/** etcd-ts follows the newest release, and the differences of older ones are listed only for these. */
const OLDER_SCENARIOS = ["keys", "snapshots", "limits", "kubernetes"];
const NEWEST_SCENARIOS = [...OLDER_SCENARIOS, "auth", "coordination", "alarms"];

const { values } = parseArgs({
  options: {
    seed: { type: "string", default: String(randomInt(2 ** 31)) },
    seeds: { type: "string", default: "10" },
    against: { type: "string", default: `etcd,${NEWEST_ETCD}` },
    scenarios: { type: "string" },
  },
});
const reportsDir = temporaryFolder();

async function find(name: string, env: object, context: SeriesContext): Promise<Build> {
  const loaded = await loadPlanText(clusterPlanText({ target: name, env }), "differential", ".", { trust: true });
  return await buildOf({ name, ...loaded }, { reportsDir, timeoutMs: 20_000 }, context);
}

/** Whether docs/etcd-ts/server.md lists the difference. */
function isDocumented({ call, field, previous, actual }: Change): boolean {
  if (/^(Lock|Election)\./.test(call)) return field === "error.code" && previous === StatusCode.UNKNOWN;
  return (
    field === "created.cancel_reason" && /permission denied/.test(`${previous}`) && /range is empty/.test(`${actual}`)
  );
}

async function isSame(go: Build, seed: number, context: SeriesContext): Promise<boolean> {
  const hasTinyKnobs = seed % 2 === 1;
  const ours = await find(hasTinyKnobs ? "mutant:tiny-knobs" : "ts", { FAULTLINE_KNOBS: seed }, context);
  const isNewest = go.goEtcdVersion?.split(".")[1] === NEWEST_ETCD.split(".")[1];
  const only = values.scenarios?.split(",") ?? (isNewest ? NEWEST_SCENARIOS : OLDER_SCENARIOS);
  // The knobs decide where a stream's chunks and fragments end.
  const ignores: Tolerance["ignores"] = (_step, change) =>
    isDocumented(change) || (hasTinyKnobs && ["chunks", "watchers.fragment"].includes(change.field));
  const result = await testDifferential(go, ours, { seed, only, ignores, shrinkMs: 60_000 }, context);
  const evidence = evidenceOfDifferential(ours.name, { ...result, isSameStore: true, noise: [], lostMetrics: [] });
  for (const { summary, details = [] } of evidence) console.log([`seed ${seed}: ${summary}`, ...details].join("\n  "));
  return evidence.every(({ kind }) => kind === "pass");
}

await withSeriesContext("stopping", async (context) => {
  const compareWith = async (name: string): Promise<void> => {
    const go = await find(name === "etcd" ? name : `etcd@${name}`, {}, context);
    for (let i = 0; i < Number(values.seeds); i++)
      if (!(await isSame(go, Number(values.seed) + i, context))) process.exitCode = 1;
  };
  await allEnded(values.against.split(",").map(compareWith));
});
