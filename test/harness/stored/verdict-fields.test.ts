/** The stored fields about waivers, stalls and recovery are read without loss. Never edit these records. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { readHeader, readRecord } from "../../../src/harness/history/records.ts";
import { EVENT } from "../../../src/harness/stored/formats/events.ts";
import { SAMPLES } from "../../../src/harness/stored/formats/samples.ts";
import { VERDICT } from "../../../src/harness/stored/formats/verdict.ts";

const released = (name: string) => JSON.parse(readFileSync(`test/harness/report/released-run/${name}`, "utf8"));

test("a history keeps its implementation, refused and cancelled watches, and a lock's next waiter", () => {
  for (const implementation of ["go-etcd", "other"])
    assert.equal(readHeader({ type: "history", initialRevision: 1, implementation }).implementation, implementation);
  const watcher = { type: "watcher", watcher: 0, member: "n1", atNs: 1, revision: 2, reason: "" };
  const lock = { type: "lock", client: 0, member: "n1", name: "l", lease: "a", action: "line", startNs: 1, endNs: 2 };
  for (const what of ["refused", "cancel-requested"]) assert.equal(readRecord({ ...watcher, what }).what, what);
  const outcome = { kind: "ok", revision: 3, line: ["a"], nextWaiter: 4 };
  assert.deepEqual(readRecord({ ...lock, outcome }).outcome, outcome);
});

test("events keep a fault's effect and the details of the recovery probe", () => {
  const injected = {
    atNs: 1,
    kind: "fault-injected",
    fault: "f",
    members: [],
    description: "",
    onlyDelays: true,
    pauses: true,
  };
  const probed = {
    atNs: 3,
    kind: "recovery-probed",
    startNs: 2,
    members: ["n1"],
    shapes: ["put"],
    failures: [
      {
        shape: "put",
        member: "n1",
        reason: "internal: locked",
        frequentReason: "internal: busy",
        successes: 0,
        key: "k",
      },
    ],
    finalRevision: 9,
    noSpaceErrors: 2,
    latency: { continuedNs: 1, slowdowns: [{ subject: "put", beforeNs: 1, afterNs: 5 }] },
  };
  for (const event of [injected, probed]) assert.deepEqual(EVENT.parse(event), event);
});

test("samples keep the measurements of the host, and the degradation", () => {
  const earlier = SAMPLES.parse(released("samples.json"));
  const causes = ["freeze", "stop", "neighbours", "steal", "throttling", "slow-disk"];
  const samples = {
    ...earlier,
    environment: { ...earlier.environment, usableCores: 1.5 },
    starvation: causes.map((cause) => ({ startNs: 1, endNs: 2, resource: "cpu", cause })),
    cpuSaturation: [{ startNs: 2, endNs: 3 }],
    degradationNs: 4,
  };
  assert.deepEqual(SAMPLES.parse(samples), samples);
});

test("a verdict keeps its causes and what it waived", () => {
  const earlier = VERDICT.parse(released("verdict.json"));
  const check = {
    ...earlier.checks[0],
    cause: "missing-data",
    unlisted: [{ rule: "TTL", class: "wrong TTL" }],
    tolerated: [{ deviation: "endless-ttl", count: 2, summary: "292 years" }],
  };
  const waived = { by: "stalled-host", kind: "liveness", count: 2 };
  const outcome = {
    status: "INCONCLUSIVE",
    exitCode: 3,
    reasons: [{ subject: "liveness", kind: "inconclusive", cause: "host-stall", summary: "Frozen", waived }],
    notes: [],
    waived: [{ by: "stalled-host", count: 2 }],
  };
  const verdict = { ...earlier, checks: [check], outcome };
  assert.deepEqual(VERDICT.parse(verdict), verdict);
});
