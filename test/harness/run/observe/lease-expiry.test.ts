/** How long a fault with `until: lease-expired` lasts, in logical time. */
import { equal, rejects } from "node:assert/strict";
import { test } from "node:test";
import { outlastLease } from "../../../../src/harness/apps/run/lease-expiry.ts";

const at = (seconds: number, kind: string, fields: object = {}) => ({
  atNs: seconds * 1e9,
  app: "a",
  instance: "a-n1",
  kind,
  ...fields,
});
const LEASE = { lease: "1", ttlMs: 60_000 };
const HOLDER = [
  at(0, "lease-granted", LEASE),
  at(0, "key-owned", { key: "k", lease: "1", asked: true, revision: 2 }),
  at(0, "acquired"),
];
const ended = (seconds: number, by = "expiry") =>
  at(seconds, "lease-ended", { ...LEASE, by, renewedNs: 0, earliestNs: seconds * 1e9 });
const successor = (seconds: number, lock?: string) => at(seconds, "acquired", { instance: "a-n2", lock });

/** Resolves with the second at which a fault on a-n1 that began at 1 s may heal. */
async function healsAt(
  script: readonly { atNs: number }[],
  settings: object = {},
  signal?: AbortSignal,
  note: (text: string) => void = () => undefined,
): Promise<number> {
  const future = [at(0, "tapped"), ...script];
  const records: unknown[] = [];
  let nowMs = 0;
  const advance = (ms: number): void => {
    nowMs += ms;
    while (future[0] !== undefined && future[0].atNs <= nowMs * 1e6) records.push(future.shift());
  };
  const clock = {
    monotonicMs: () => nowMs,
    after(ms: number, callback: () => void) {
      advance(ms);
      queueMicrotask(callback);
      return { cancel: () => undefined };
    },
  };
  advance(1000);
  const app = { name: "a", count: 2, leads: { outputDelayMs: 500 }, ...settings };
  const times = { sinceNs: 1e9, nowNs: () => nowMs * 1e6, clock, signal };
  const callbacks = { note, isSilentSince: () => false };
  await outlastLease({ app, records, caughtUp: async () => {}, instances: ["a-n1"], ...callbacks, ...times } as never);
  return nowMs / 1000;
}

test("it outlasts the lease, the successor's arrival and the time to step down", async () => {
  const script = [...HOLDER, at(59, "released"), ended(60), successor(70)];
  equal(await healsAt(script), 72.5);
  equal(await healsAt(script, { leads: { outputDelayMs: 500, stepDownMs: 10_000 } }), 80.5);
  equal(await healsAt(script, { leads: undefined }), 60);
});

test("a holder that goes on stays cut off until it is clearly late", async () => {
  equal(await healsAt([...HOLDER, ended(60), successor(61, "another"), successor(70)]), 74.75);
});

test("a hold that a failed probe has split is not its own successor", async () => {
  const split = [...HOLDER, at(10, "released", { probeFailed: true }), at(11, "acquired")];
  equal(await healsAt([...split, ended(60), successor(70)]), 74.75);
});

test("after a revocation, the holder has its TTL to notice", async () => {
  equal(await healsAt([...HOLDER, at(1, "lease-revoked", LEASE), ended(1, "fault"), successor(2)]), 63.75);
});

test("a lease that does not carry the lock is not waited for", async () => {
  const unrelated = at(0, "lease-granted", { lease: "2", ttlMs: 3_600_000 });
  equal(await healsAt([unrelated, ...HOLDER, ended(60), at(60, "released"), successor(60)]), 62.5);
});

test("it is unverified without a lease that is seen to end", async () => {
  await rejects(healsAt([...HOLDER, ended(0.5)]), /a-n1 was not seen to have a lease that could expire$/);
  await rejects(healsAt([at(0, "unobserved", { reason: "a-n1 used the v2 API" })]), /expire; a-n1 used the v2 API$/);
  await rejects(healsAt([...HOLDER, ended(152)]), /was not seen to end within 150 s/);
  await rejects(healsAt([...HOLDER, ended(60)], {}, AbortSignal.abort()), /was not seen to end/);
});

test("an instance's own revocation counts only if the fault has stopped it", async () => {
  await rejects(healsAt([...HOLDER, ended(1, "owner")]), /revoked its lease before/);
  equal(await healsAt([...HOLDER, ended(1, "owner"), at(1, "exited", { planned: true }), successor(2)]), 4.5);
});

test("without a successor, it is verified only if the holder has stepped down and had no standby", async () => {
  const steppedDown = [...HOLDER, ended(60), at(60, "released")];
  equal(await healsAt(steppedDown, { count: 1 }), 62.5);
  equal(await healsAt([...steppedDown, successor(150)]), 152.5);
  await rejects(healsAt([...steppedDown, successor(154)]), /no other instance took over/);
  await rejects(healsAt([...HOLDER, ended(60)]), /no successor appeared/);
  await rejects(healsAt([...HOLDER, ended(60)], { count: 1 }), /no successor appeared/);
});

test("a note says whose lease the fault waits for", async () => {
  const notes: string[] = [];
  await healsAt([...HOLDER, ended(60)], { leads: undefined }, undefined, (text) => notes.push(text));
  equal(notes[0], "waiting for the lease of a-n1 to end (TTL 60 s)");
});
