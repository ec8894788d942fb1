/** The lease checks on an id that is granted more than once. */

import { deepEqual, equal, match } from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../src/base/prng.ts";
import { checkLease } from "../../../src/harness/checks/lease.ts";
import type { LeaseRecord } from "../../../src/harness/model/history.ts";
import type { Profile } from "../../../src/harness/model/store-traits.ts";
import { runs } from "../../support/effort.ts";
import { HistoryBuilder } from "./builder.ts";
import { checkOne } from "./check-one.ts";
import { leaseRecord as record } from "./simulated-leases.ts";

const first = record("grant", 0, 0.1, 4);
const classesOf = (...records: readonly LeaseRecord[]) =>
  checkLease(records, { planned: 1 }).findings.map((finding) => finding.class);

test("a second grant of a live id is a violation", () => {
  const [finding] = checkLease([first, record("grant", 1, 1.1, 4)], { planned: 1 }).findings;
  match(finding?.text ?? "", /^lease a1 was granted again at 1\.100 s \(n1\), while it was alive: /);
  deepEqual(classesOf(first, record("grant", 0.05, 0.08, 4)), ["duplicate grant"]);
  deepEqual(classesOf(first, record("keepalive", 3, 3.1, 4), record("grant", 6, 6.1, 4)), ["duplicate grant"]);
  deepEqual(classesOf(first, record("revoke", 0.5, 0.6, "failed"), record("grant", 1, 1.1, 4)), ["duplicate grant"]);
});

test("an id may be granted again after its TTL, or after a revocation that may have taken effect", () => {
  deepEqual(classesOf(first, record("grant", 3.9, 4.1, 9)), []);
  for (const revoke of [record("revoke", 0.5, 0.6, 0), record("revoke", 0, 0.01, "unknown"), record("revoke", 1, 2, 0)])
    deepEqual(classesOf(first, revoke, record("grant", 1, 1.1, 9), record("keepalive", 1.2, 1.3, 9)), []);
});

test("each lifetime of an id is held to the rules", () => {
  const again = [first, record("revoke", 0.5, 0.6, 0), record("grant", 1, 1.1, 9)];
  deepEqual(classesOf(...again, record("time-to-live", 6, 6.1, -1)), ["premature expiry"]);
  deepEqual(classesOf(...again, record("keepalive", 2, 2.1, 4)), ["wrong TTL"]);
  deepEqual(classesOf(...again, record("keepalive", 0.7, 0.8, 4)), ["revived lease"]);
  const retried = [record("grant", 0, 1, "unknown"), record("grant", 2, 2.1, 4)];
  deepEqual(classesOf(...retried, record("keepalive", 3, 3.1, 0)), ["premature expiry"]);
  deepEqual(classesOf(...retried, record("keepalive", 7, 7.1, 0), record("keepalive", 8, 8.1, 9)), []);
});

/** Overlapping requests for one id to a correct store. One of unknown outcome takes effect up to 10 s late. */
function correctRequests(prng: Prng): LeaseRecord[] {
  const requests = Array.from({ length: 14 }, () => {
    const [startS, isLost] = [prng.float() * 12, prng.below(6) === 0];
    const endS = startS + prng.float() * prng.pick([0.1, 3]);
    const action = prng.pick(["grant", "grant", "keepalive", "keepalive", "revoke"] as const);
    return { action, startS, endS, isLost, atS: startS + prng.float() * (isLost ? 10 : endS - startS) };
  });
  let [ttl, untilS] = [0, 0];
  return requests
    .sort((a, b) => a.atS - b.atS)
    .map(({ action, startS, endS, isLost, atS }) => {
      const isAlive = atS < untilS;
      const fails = action === "grant" ? isAlive : action === "revoke" && !isAlive;
      if (action === "grant" && !isAlive) ttl = 1 + prng.below(5);
      const granted = action === "grant" || (action === "keepalive" && isAlive) ? ttl : 0;
      if (!fails) untilS = atS + granted;
      return record(action, startS, endS, isLost ? "unknown" : fails ? "failed" : granted);
    });
}

test("a correct store that grants an id many times causes no false positive", () => {
  for (let seed = 1; seed <= runs(5000); seed++)
    deepEqual(classesOf(...correctRequests(new Prng(seed))), [], `seed ${seed}`);
});

test("the profile kubernetes lets grants share an id, but not its keys expire early", () => {
  const leases = [first, record("grant", 1, 1.1, 4)];
  const header = (profile: Profile) => ({ traits: { profile, deviations: [] } });
  equal(checkOne("lease", { leases, header: header("etcd") }).findingsTotal, 1);
  equal(checkOne("lease", { leases, header: header("kubernetes") }).findingsTotal, 0);
  const verdictIfGoneAt = (ms: number): string => {
    const history = new HistoryBuilder().put("a", "1", 2, { at: [1200, 1205] }).get("a", null, 3, { at: [ms, ms + 5] });
    const operations = history.operations.map((one) =>
      one.request.kind === "put" ? { ...one, request: { ...one.request, lease: "a1" } } : one,
    );
    return checkOne("linearizable", { operations, leases, header: header("kubernetes") }).verdict;
  };
  deepEqual([verdictIfGoneAt(2000), verdictIfGoneAt(4000)], ["invalid", "valid"]);
});
