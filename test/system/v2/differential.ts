/**
 * Compares the v2 API of etcd-ts with that of the Go etcd on the PATH, which must be 3.4 or 3.5:
 *
 *   npm run program -- system/v2/differential [--requests N] [--seed S]
 *
 * The 17 tests of python-etcd 0.4.5 in `etcd.tests.integration.test_simple` pass too, but nothing here runs them.
 *
 * Exits with 1 at the first difference.
 */
import { randomInt } from "node:crypto";
import { parseArgs } from "node:util";
import { Prng } from "../../../src/base/prng.ts";
import { Cleanups } from "../../support/owner.ts";
import { startV2 } from "./client.ts";
import { Comparison } from "./compare.ts";

/** An expiry takes up to half a second, which is as long as several rounds. */
const ROUNDS_PER_EXPIRY = 5;

const { values } = parseArgs({ options: { requests: { type: "string", default: "20000" }, seed: { type: "string" } } });
const [requests, seed] = [Number(values.requests), Number(values.seed ?? randomInt(2 ** 32))];
if (!(requests >= 1 && Number.isInteger(seed))) throw new Error("--requests and --seed must be whole numbers");
const owner = new Cleanups();
try {
  const [ours, theirs] = await Promise.all([startV2(owner, "etcd-ts"), startV2(owner, "etcd")]);
  const comparison = new Comparison([ours.client, theirs.client], new Prng(seed));
  for (let round = 0; comparison.requests < requests; round++) await comparison.round(round % ROUNDS_PER_EXPIRY === 0);
  const seen = [...comparison.seen].sort().map(([kind, count]) => `${kind}: ${count}`);
  console.log(`${comparison.requests} requests with seed ${seed}, no difference\n${seen.join(", ")}`);
} catch (error) {
  console.log(`${error instanceof Error ? error.message : error}`);
  console.log(`again: npm run program -- system/v2/differential --requests ${requests} --seed ${seed}`);
  process.exitCode = 1;
} finally {
  await owner.run();
}
