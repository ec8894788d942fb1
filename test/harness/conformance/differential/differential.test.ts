/** The differential test's verdicts, on builds whose replies are a function of the step. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Build } from "../../../../src/harness/conformance/differential/build.ts";
import { testDifferential } from "../../../../src/harness/conformance/differential/differential.ts";
import { evidenceOfDifferential } from "../../../../src/harness/conformance/differential/evidence.ts";
import type { Reply } from "../../../../src/harness/conformance/differential/reply.ts";
import { callName } from "../../../../src/harness/conformance/differential/step.ts";
import { decideOutcome } from "../../../../src/harness/model/outcome.ts";
import { DEFAULT_TRAITS } from "../../../../src/harness/model/store-traits.ts";
import type { SeriesContext } from "../../../../src/harness/run/series/series.ts";

/** `launch` counts the build's clusters from 0, and `earlier` has the calls that this one has had. */
type Behaviour = (launch: number, earlier: readonly string[]) => Reply | "hang" | "crash";

function build(
  calls: Readonly<Record<string, Behaviour>> = {},
  counting: Readonly<Record<string, boolean>> = {},
): Build {
  let launches = 0;
  const metrics = new Map(Object.entries(counting));
  const play: Build["play"] = async ({ steps }) => {
    const launch = launches++;
    const names = steps.map(callName);
    const entries = [];
    for (const [at, name] of names.entries()) {
      const reply = calls[name]?.(launch, names.slice(0, at)) ?? {};
      if (typeof reply === "string") return { entries, metrics, ending: { field: reply, reason: "why" } };
      entries.push({ reply, revision: 1 });
    }
    return { entries, metrics };
  };
  return {
    name: "b",
    store: "s",
    isEtcd: true,
    goEtcdVersion: undefined,
    capabilities: [],
    traits: DEFAULT_TRAITS,
    play,
  };
}

async function compared(previous: Build, actual: Build, signal = new AbortController().signal) {
  const context = { progress: { status: () => undefined }, interruption: { signal } } as unknown as SeriesContext;
  const result = await testDifferential(previous, actual, { seed: 1, only: ["coordination"] }, context);
  const { status, notes } = decideOutcome(["differential test of b"], evidenceOfDifferential("b", result));
  const warnings = notes.filter(({ kind }) => kind === "warning").length;
  return { result, verdict: [status, result.differences.map(({ rule }) => rule).sort(), warnings] };
}

const ranging = (behaviour: Behaviour): Build => build({ "KV.Range": behaviour });

test("a field that leaves its zero value fails once, with only the requests and fields that matter", async () => {
  const previous = ranging(() => ({ kvs: [{}] }));
  const actual = ranging((_, earlier) => ({ kvs: [earlier.includes("Election.Resign") ? { lease: "7" } : {}] }));
  const { result, verdict } = await compared(previous, actual);
  assert.deepEqual(verdict, ["FAIL", ["KV.Range kvs.lease"], 0]);
  assert.match(result.differences[0]?.steps.join("\n") ?? "", /^Election.Resign .*\nKV.Range \{\}$/);
});

test("a previous build that does not start is named, and nothing counts against the new one", async () => {
  const play = async () => ({
    entries: [],
    metrics: new Map(),
    ending: { field: "crash", reason: "n1 did not start" },
  });
  const { result } = await compared({ ...build(), name: "last", play }, build());
  const [warning, doubt, ...others] = evidenceOfDifferential("b", result);
  assert.match(warning.summary, / early on last: the previous build failed at .*: n1 did not start$/);
  assert.deepEqual([doubt.kind, doubt.isOfPreviousBuild, others], ["inconclusive", true, []]);
});

test("what differs between runs of the previous build is noise, and hides no other field", async () => {
  const noisy = (more: Reply) => ranging((launch) => ({ count: launch, ...more }));
  const { result, verdict } = await compared(noisy({}), noisy({ count: -1, more: true }));
  assert.deepEqual(verdict, ["FAIL", ["KV.Range more"], 0]);
  assert.deepEqual(result.noise, ["KV.Range count"]);
});

test("a change, a hang or a crash fails if it repeats, and warns if it does not", async () => {
  for (const [reply, field] of [
    [{ count: 1 }, "count"],
    ["hang", "hang"],
    ["crash", "crash"],
  ] as const) {
    const always = await compared(
      build(),
      ranging(() => reply),
    );
    assert.deepEqual(always.verdict.slice(0, 2), ["FAIL", [`KV.Range ${field}`]]);
    const thrice = await compared(
      build(),
      ranging((launch) => (launch < 3 ? reply : {})),
    );
    assert.deepEqual(thrice.verdict, ["PASS", [], 1]);
  }
});

test("a replay that the host disturbs does not refute a difference", async () => {
  const disturbed = (isStalled: (launch: number) => boolean) =>
    build({ start: (launch) => (isStalled(launch) ? "hang" : {}), "KV.Range": () => ({ count: 1 }) });
  assert.equal(
    (
      await compared(
        build(),
        disturbed((launch) => launch === 1),
      )
    ).verdict[0],
    "FAIL",
  );
  assert.equal(
    (
      await compared(
        build(),
        disturbed((launch) => launch > 0),
      )
    ).verdict[0],
    "INCONCLUSIVE",
  );
});

test("the consequences of a refused write are not reported, but a later difference is", async () => {
  const actual = build({
    "Lock.Unlock": () => ({ error: { code: 3 } }),
    "KV.Range": (_, earlier) => (earlier.includes("Lock.Unlock") ? { count: 1 } : {}),
    "Election.Resign": () => ({ header: {} }),
  });
  assert.deepEqual((await compared(build(), actual)).verdict, [
    "FAIL",
    ["Election.Resign header", "Lock.Unlock error"],
    0,
  ]);
});

test("a call that was unimplemented passes, and one that has become so fails", async () => {
  const without = ranging(() => ({ error: { code: 12 } }));
  assert.deepEqual(
    (
      await compared(
        without,
        ranging(() => "crash"),
      )
    ).verdict,
    ["PASS", [], 0],
  );
  assert.deepEqual((await compared(build(), without)).verdict, ["FAIL", ["KV.Range error"], 0]);
});

test("a new metric passes, and one that has vanished or stopped counting warns", async () => {
  const previous = build({}, { gone: false, puts_total: true, idle_total: false });
  const { result, verdict } = await compared(
    previous,
    build({}, { puts_total: false, idle_total: false, added: true }),
  );
  assert.deepEqual(verdict, ["PASS", [], 2]);
  assert.deepEqual(result.lostMetrics, [
    { name: "gone", change: "vanished" },
    { name: "puts_total", change: "stopped" },
  ]);
});

test("nothing passes if the previous build does not start or respond, or the test is stopped", async () => {
  for (const previous of [build({ start: () => "crash" }), ranging(() => "hang")])
    assert.equal((await compared(previous, build())).verdict[0], "INCONCLUSIVE");
  assert.equal((await compared(build(), build(), AbortSignal.abort())).verdict[0], "INCONCLUSIVE");
});

test("waiver different-stores stops at two builds of one store", async () => {
  const actual = ranging(() => ({ count: 1 }));
  assert.deepEqual((await compared({ ...build(), store: "other" }, actual)).verdict, ["PASS", ["KV.Range count"], 1]);
  assert.deepEqual((await compared(build(), actual)).verdict, ["FAIL", ["KV.Range count"], 0]);
});
