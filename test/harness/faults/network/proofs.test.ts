/** Where the proofs stop that network faults fall back on if the store misbehaves. */
import { equal } from "node:assert/strict";
import { test } from "node:test";
import { watchReplication } from "../../../../src/harness/faults/network/isolator.ts";
import { readLinkDelay } from "../../../../src/harness/faults/network/link-delay.ts";

test("links are delayed only if every toxic exists, one has passed data on, and none did so early", async () => {
  const attributes = { latency: 100, jitter: 10 };
  const placed = ["a", "b"].map((name) => ({ proxy: "p", toxic: { name, type: "latency", attributes } }));
  const measured = (p: object) => readLinkDelay(placed, { delays: async () => ({ p }) });
  equal(await measured({ a: 90, b: null }), "delayed");
  equal(await measured({ a: null, b: null }), "idle");
  equal(await measured({ a: 90, b: 89 }), "undelayed");
  equal(await measured({ a: 90 }), "undelayed");
  const listed = (...names: string[]) => readLinkDelay(placed, { delays: async () => null, toxics: async () => names });
  equal(await listed("a", "b"), "unmeasured");
  equal(await listed("a"), "undelayed");
});

test("a member is cut off if it responds, but applies none of the others' writes", async () => {
  const isCutOff = async (first: object, second: object, laterMs = 3000): Promise<boolean> => {
    let nowMs = 0;
    const revisions = async () => (nowMs === 0 ? first : second);
    const poll = watchReplication({ revisions }, ["n1"], { monotonicMs: () => nowMs });
    equal(await poll(), false);
    nowMs = laterMs;
    return await poll();
  };
  equal(await isCutOff({ n1: 5, n2: 6 }, { n1: 5, n2: 9 }), true);
  equal(await isCutOff({ n1: 5, n2: 6 }, { n1: 5, n2: 9 }, 2999), false);
  equal(await isCutOff({ n1: 5, n2: 6 }, { n1: 6, n2: 9 }), false);
  equal(await isCutOff({ n1: 5, n2: 5 }, { n1: 5, n2: 6 }), false);
  equal(await isCutOff({ n1: 5, n2: 6 }, { n1: 5, n2: 6 }), false);
  equal(await isCutOff({ n1: null, n2: 6 }, { n1: null, n2: 9 }), false);
});
