/** Tests the policy for transient errors in logical time. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { refusalError, unreachableError } from "../../../../src/harness/runtimes/kubernetes/api/failures.ts";
import { withRetries } from "../../../../src/harness/runtimes/kubernetes/api/retry.ts";
import { isTransient } from "../../../../src/harness/runtimes/kubernetes/error.ts";
import { ManualClock } from "../../../support/manual-clock.ts";

const refusal = (method: string, status: number, reason = "", retryAfter?: string) =>
  refusalError("c", { method, status, body: JSON.stringify({ reason, message: "why" }), retryAfter });

/** Fails every attempt with `error`. The first one takes `firstMs`. */
async function failAlways(error: Error, firstMs = 0) {
  const clock = new ManualClock();
  const [startsMs, outages]: [number[], string[]] = [[], []];
  const attempt = async (): Promise<never> => {
    if (startsMs.push(clock.nowMs) === 1) clock.advance(firstMs);
    throw error;
  };
  const result = withRetries(attempt, { clock, timeoutMs: 60_000, onOutage: (cause) => outages.push(cause) }).catch(
    (last: Error) => last,
  );
  do await new Promise(setImmediate);
  while (clock.runNext(Number.POSITIVE_INFINITY));
  return {
    last: await result,
    outages,
    startsMs,
    pausesMs: startsMs.slice(1).map((ms, i) => ms - (startsMs[i] as number)),
  };
}

test("pauses double up to 5 s, the last attempt is at the deadline, and its error has the cause", async () => {
  const { last, outages, startsMs, pausesMs } = await failAlways(refusal("GET", 503));
  for (const [i, ms] of pausesMs.slice(0, -1).entries()) {
    const most = Math.min(100 * 2 ** i, 5000);
    assert.ok(ms >= most / 2 && ms <= most, `pause ${i}: ${ms} ms`);
  }
  assert.equal(startsMs.at(-1), 60_000);
  assert.deepEqual(outages, ["the API server of context c responds with 503: why"]);
  assert.equal(last.message, `${outages[0]} (${startsMs.length} attempts in 60 s)`);
  assert.equal(isTransient(last), false);
});

test("the deadline counts from the first failure, and Retry-After is honoured within it", async () => {
  assert.equal((await failAlways(refusal("GET", 503), 600_000)).startsMs.at(-1), 660_000);
  assert.deepEqual((await failAlways(refusal("GET", 429, "", "25"))).pausesMs, [25_000, 25_000, 10_000]);
});

test("refusals, failed preconditions, rejected certificates and bugs get one attempt", async () => {
  const untrusted = unreachableError("it", Object.assign(new Error("x"), { code: "SELF_SIGNED_CERT_IN_CHAIN" }));
  const refusals = [refusal("GET", 403), refusal("POST", 409, "AlreadyExists"), refusal("DELETE", 409, "Conflict")];
  for (const error of [...refusals, untrusted, new TypeError("bug")]) {
    const { last, startsMs } = await failAlways(error);
    assert.deepEqual([last, startsMs], [error, [0]]);
  }
});
