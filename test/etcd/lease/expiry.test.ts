/** Checks a leader's lease deadlines and checkpoints against a reference model that scans all leases on every query. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Term } from "../../../src/base/ids.ts";
import { MemoryBuckets } from "../../../src/etcd/backend/buckets.ts";
import { LeaseExpiry } from "../../../src/etcd/lease/expiry.ts";
import { type Lease, Leases } from "../../../src/etcd/lease/leases.ts";
import fc from "../../support/fast-check.ts";

const ELECTION_MS = 1_000;
const BEGAN_MS = 10_000;

type Step =
  | { readonly kind: "grant"; readonly id: bigint; readonly ttl: number }
  | { readonly kind: "renew" | "revoke"; readonly id: bigint }
  | { readonly kind: "pass"; readonly ms: number }
  | { readonly kind: "scan" };

const id = fc.bigInt({ min: 1n, max: 5n });
const step: fc.Arbitrary<Step> = fc.oneof(
  {
    weight: 3,
    arbitrary: fc.record({ kind: fc.constant("grant" as const), id, ttl: fc.constantFrom(2, 9, 600, 1_000) }),
  },
  { weight: 3, arbitrary: fc.record({ kind: fc.constant("renew" as const), id }) },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant("revoke" as const), id }) },
  {
    weight: 4,
    arbitrary: fc.record({ kind: fc.constant("pass" as const), ms: fc.constantFrom(1, 700, 2_999, 3_000, 150_000) }),
  },
  { weight: 5, arbitrary: fc.constant({ kind: "scan" as const }) },
);

/** One lease in the reference model. */
interface ModelLease {
  deadlineMs: number;
  /** When the lease is next reported as expired. */
  againMs: number;
  /** The time at which the lease had `left` seconds remaining: its last checkpoint, grant or renewal. */
  recordedMs: number;
  left: number;
}

class Model {
  readonly counted = new Map<bigint, ModelLease>();

  set(id: bigint, deadlineMs: number, left: number): void {
    this.counted.set(id, { deadlineMs, againMs: deadlineMs, recordedMs: deadlineMs - left * 1_000, left });
  }

  expired(nowMs: number): readonly bigint[] {
    const due = [...this.counted].filter(([, { againMs }]) => againMs <= nowMs);
    for (const [, counted] of due) counted.againMs = nowMs + 3_000;
    return due.map(([each]) => each).sort();
  }

  /** Leases due for a checkpoint: more than 300 s left at their last one, and 300 s elapsed since. */
  checkpoints(nowMs: number): readonly (readonly [bigint, number])[] {
    const due = [...this.counted].filter(
      ([, { left, recordedMs, deadlineMs }]) => left > 300 && recordedMs + 300_000 <= nowMs && deadlineMs > nowMs,
    );
    return due.map(([each, { deadlineMs }]) => [each, Math.ceil((deadlineMs - nowMs) / 1_000)] as const).sort();
  }
}

test("leases are reported on expiry and every three seconds after, and checkpointed every five minutes", async () => {
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 80 }), (steps) => {
      const leases = new Leases(new MemoryBuckets());
      const expiry = new LeaseExpiry(5 as Term, leases, ELECTION_MS);
      const model = new Model();
      let nowMs = BEGAN_MS;
      leases.watch({
        granted: (lease) => expiry.granted(lease, nowMs),
        checkpointed: (lease) => expiry.checkpointed(lease),
        revoked: (gone) => expiry.revoked(gone),
      });
      // Two leases from an earlier term, one with a checkpoint by the previous leader.
      leases.grant(100n, 600);
      leases.grant(101n, 1_000);
      leases.checkpoint(101n, 400);
      expiry.begin(nowMs);
      model.set(100n, nowMs + 600_000 + ELECTION_MS, 600);
      model.set(101n, nowMs + 400_000 + ELECTION_MS, 400);
      const renew = (lease: Lease): void => {
        expiry.renew(lease, nowMs);
        if (expiry.isCheckpointed(lease)) {
          const { checkpointsProposed } = expiry;
          leases.checkpoint(lease.id, 0);
          expiry.checkpointCleared(lease.id, checkpointsProposed);
        }
        // The previous leader may acknowledge renewals for one more election timeout, except for checkpointed leases.
        const fromMs = lease.id === 100n ? Math.max(nowMs, BEGAN_MS + ELECTION_MS) : nowMs;
        model.set(lease.id, fromMs + lease.ttlSeconds * 1_000, lease.ttlSeconds);
      };
      for (const each of steps) {
        if (each.kind === "pass") nowMs += each.ms;
        else if (each.kind === "scan") {
          assert.deepEqual([...expiry.takeExpired(nowMs, 100)].sort(), model.expired(nowMs));
          const recorded = expiry.takeCheckpoints(nowMs, 100).map((due) => [due.id, due.remainingSeconds] as const);
          assert.deepEqual([...recorded].sort(), model.checkpoints(nowMs));
          for (const [due, left] of recorded) {
            leases.checkpoint(due, left);
            const counted = model.counted.get(due) as ModelLease;
            Object.assign(counted, { left, recordedMs: counted.deadlineMs - left * 1_000 });
          }
        } else if (each.kind === "grant") {
          if (leases.grant(each.id, each.ttl) === null) model.set(each.id, nowMs + each.ttl * 1_000, each.ttl);
        } else {
          const lease = leases.get(each.id);
          if (lease === null) continue;
          if (each.kind === "renew") renew(lease);
          else {
            leases.revoke(each.id);
            model.counted.delete(each.id);
          }
        }
        for (const [known, { deadlineMs }] of model.counted)
          assert.equal(expiry.remainingMs(known, nowMs), deadlineMs - nowMs);
      }
      const order = [...model.counted].sort(([, a], [, b]) => a.deadlineMs - b.deadlineMs);
      assert.deepEqual(
        expiry.byDeadline().map((each) => model.counted.get(each)?.deadlineMs),
        order.map(([, { deadlineMs }]) => deadlineMs),
      );
    }),
    { numRuns: 200 },
  );
});
