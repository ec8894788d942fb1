/** The order of the sweep over all RPCs, where it stops, and what it reports as untested. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Clock } from "../../../../../src/env/clock.ts";
import type { Response } from "../../../../../src/harness/load/kinds/api/permissions/prober.ts";
import { HARMFUL_KINDS, HARMLESS_KINDS } from "../../../../../src/harness/load/kinds/api/permissions/rpcs.ts";
import { Sweep } from "../../../../../src/harness/load/kinds/api/permissions/sweep.ts";
import type { Caller, SentKind } from "../../../../../src/harness/model/permissions.ts";

type Member = (kind: SentKind, caller: Caller) => Response | null;

/** A clock on which every pause ends at once. */
function hastyClock(): Clock {
  let nowMs = 0;
  const after = (ms: number, action: () => void) => {
    nowMs += ms;
    queueMicrotask(action);
    return { cancel() {} };
  };
  return { monotonicMs: () => nowMs, after } as unknown as Clock;
}

async function sweep(...members: Member[]) {
  const sent: SentKind[] = [];
  const probers = members.map((respond) => ({
    async attemptKind(kind: SentKind, caller: Caller) {
      sent.push(kind);
      return respond(kind, caller);
    },
  }));
  const result = await new Sweep(probers, { clock: hastyClock(), signal: new AbortController().signal }).run();
  return { sent, ...result };
}

const denying: Member = () => "denied";

test("every member gets every request from both callers, and the harmful ones come after all others", async () => {
  const { sent, untested } = await sweep(denying, denying);
  assert.deepEqual(untested, []);
  assert.deepEqual(
    sent.slice(4 * HARMLESS_KINDS.length),
    HARMFUL_KINDS.flatMap((kind) => [kind, kind, kind, kind]),
  );
});

test("nothing is sent after a harmful request that was served", async () => {
  const { sent } = await sweep((kind) => (kind === "grant-root" ? "served" : "denied"), denying);
  assert.equal(sent.indexOf("grant-root"), sent.length - 1);
});

test("a silent member is given up after three requests, and the others are still tested", async () => {
  const tried = new Set<SentKind>();
  const silent: Member = (kind) => {
    tried.add(kind);
    return null;
  };
  assert.deepEqual((await sweep(silent, denying)).untested, []);
  assert.equal(tried.size, 2);
});

test("a request that hangs on every member is unanswered, and does not keep the others from being sent", async () => {
  const hanging: Member = (kind) => (kind === HARMLESS_KINDS[0] ? null : "denied");
  const { untested, unanswered } = await sweep(hanging, hanging);
  assert.deepEqual([untested, unanswered], [[HARMLESS_KINDS[0]], [HARMLESS_KINDS[0]]]);
});

test("a request that no member serves or denies to one of the callers is untested", async () => {
  const { untested, unanswered } = await sweep((kind, caller) =>
    kind === "hash" && caller === "anonymous" ? "other" : "denied",
  );
  assert.deepEqual([untested, unanswered], [["hash"], []]);
});
