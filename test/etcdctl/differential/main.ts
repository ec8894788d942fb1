/**
 * The long comparison of etcdctl-ts with Go's etcdctl:
 * `npm run program -- etcdctl/differential [--seed N] [--commands N] [--slow]`. It runs random commands (default:
 * 2,000). `--slow` adds the commands that wait or load a server, for two minutes.
 *
 * etcd's own tests of etcdctl, `tests/common` and `TestCtlV3*` in `tests/e2e`, can also run etcdctl-ts. In etcd's tests
 * folder, with etcd, etcdutl and a link named etcdctl to etcdctl-ts in BIN:
 *
 *   go test -tags e2e ./common -run '^TestKVPut$' -bin-dir "$BIN"
 */
import assert from "node:assert/strict";
import { parseArgs } from "node:util";
import { Prng } from "../../../src/base/prng.ts";
import { NEWEST_ETCDCTL } from "../../support/etcd-tools.ts";
import { Cleanups } from "../../support/owner.ts";
import { Pair, type Step } from "./pair.ts";
import { randomSteps } from "./random.ts";

const SLOW: readonly (Step | string)[] = [
  "del a b",
  { line: "check datascale --auto-compact --auto-defrag", compare: "measurement" },
  { line: "check perf", compare: "measurement" },
  "get /etcdctl-check --prefix --keys-only",
  "check perf --load huge",
  "put /etcdctl-check-perf/taken 1",
  "check perf",
];

const { values } = parseArgs({
  options: {
    seed: { type: "string", default: "1" },
    commands: { type: "string", default: "2000" },
    slow: { type: "boolean", default: false },
  },
});
const [seed, commands] = [Number(values.seed), Number(values.commands)];
assert.ok(Number.isSafeInteger(seed) && Number.isSafeInteger(commands), "--seed and --commands take integers");
assert.equal(NEWEST_ETCDCTL.skip, false, String(NEWEST_ETCDCTL.skip));

const cleanups = new Cleanups();
try {
  const pair = await Pair.start(cleanups);
  await pair.compare(randomSteps(new Prng(seed), commands));
  if (values.slow) await pair.compare(SLOW);
  console.log(`no difference: ${pair.counts.succeeded} commands succeeded and ${pair.counts.failed} failed in both`);
} catch (error) {
  console.log((error as Error).message);
  console.log(
    `again: npm run program -- etcdctl/differential --seed ${seed} --commands ${commands}${values.slow ? " --slow" : ""}`,
  );
  process.exitCode = 1;
} finally {
  await cleanups.run();
}
