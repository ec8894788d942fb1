/** Regressions and thresholds on the baseline, over many suite runs in one folder. */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { nightResult } from "../../../../src/commands/suite/text.ts";
import { readSuiteHistory, SUITE_HISTORY_FILE } from "../../../../src/harness/history/suite-history.ts";
import { parseThreshold } from "../../../../src/harness/metrics/thresholds.ts";
import type { SuiteHost } from "../../../../src/harness/model/suite-run.ts";
import { annotationsOf } from "../../../../src/harness/report/github.ts";
import type { DecidedNight } from "../../../../src/harness/series/suite/outcome.ts";
import { nights, type PuppetNights, suiteOf } from "./puppet.ts";

const HEAD = "name: own\nbudget: 10m\nmustFail: null\nplans: [steady]\n";
const TRACKED = `${HEAD}figures: [put.steady.p99]\n`;
const FAILING = `${TRACKED}regressions: fail\n`;
const GOOD = [5, 5.1, 4.9, 5, 5.2, 4.8];

/** One suite run for each p99, in ms; null: not measured. A slow value is of another commit. */
async function play(place: PuppetNights, text: string, values: readonly (number | null)[]): Promise<DecidedNight[]> {
  const suite = await suiteOf(text);
  const played: DecidedNight[] = [];
  for (const ms of values)
    played.push(
      await place.night(suite, () => ({
        build: { version: "1.0", commit: (ms ?? 0) > 10 ? "bbbbbbb" : "aaaaaaa", dirty: false },
        figures: ms === null ? [] : [{ name: "put.steady.p99", value: ms * 1e6, unit: "ns", better: "lower" }],
      })),
    );
  return played;
}

function exitCodes(played: readonly DecidedNight[]): readonly number[] {
  return played.map(({ exitCode }) => exitCode);
}

/** The entry that the report suggests. */
function accepting({ outcome }: DecidedNight): string {
  return `accepted: [${/\{.*\}/.exec(outcome.reasons[0]?.details?.[0] ?? "")?.[0]}]\n`;
}

test("five times worse fails from its confirmation on, with size and builds, until it is accepted", async (t) => {
  const place = nights(t);
  assert.deepEqual(exitCodes(await play(place, FAILING, GOOD)), [0, 0, 0, 0, 0, 0]);
  const slow = await play(place, FAILING, [25, 25, 25, 25, null]);
  assert.deepEqual(exitCodes(slow), [0, 0, 1, 1, 1]);
  const confirmed = slow[2] as DecidedNight;
  const sentence =
    "Regression in put.steady.p99 of steady on ts: 5.00 times (5.00 ms to 25.0 ms) since 2026-01-07, between 1.0 (aaaaaaa) and 1.0 (bbbbbbb)";
  assert.ok(nightResult(confirmed, "").text.split("\n")[0]?.includes(sentence), confirmed.headline);
  assert.ok(annotationsOf(confirmed.outcome)[0]?.includes(sentence));
  assert.match(readFileSync(join(place.reports, "index.html"), "utf8"), /FAIL: put\.steady\.p99 of steady on ts/);
  const accepted = `${FAILING}${accepting(confirmed)}`;
  assert.deepEqual(exitCodes(await play(place, accepted, [25, 25, 125, 125, 125])), [0, 0, 0, 0, 1]);
});

test("by default a regression is a warning, and an entry for another metric accepts nothing", async (t) => {
  const place = nights(t);
  const [warned] = (await play(place, TRACKED, [...GOOD, 25, 25, 25])).slice(-1) as [DecidedNight];
  assert.equal(warned.exitCode, 0);
  assert.match(annotationsOf(warned.outcome)[0] ?? "", /^::warning .*Regression in put\.steady\.p99/);
  const other = `${FAILING}accepted: [{ since: 2026-01-07, metric: put.steady.p50 }]\n`;
  assert.deepEqual(exitCodes(await play(place, other, [25, 5])), [1, 0], "and a fix passes at once");
});

test("a regression that coincides with a slower host is inconclusive, and says so", async (t) => {
  const place = nights(t);
  await play(place, FAILING, GOOD);
  place.machine = { cpu: 4_000_000 };
  const [, , last] = await play(place, FAILING, [25, 25, 25]);
  assert.equal(last?.exitCode, 3);
  assert.match(last?.headline ?? "", /the host's cpu probe changed too, 4\.00 times/);
});

/** Rewrites the history as if the suite runs at `places` had been on another host. */
function moveHost(
  { reports }: PuppetNights,
  host: Partial<SuiteHost>,
  places: (i: number) => boolean = () => true,
): void {
  const moved = readSuiteHistory(reports).suiteRuns.map((one, i) =>
    places(i) ? { ...one, machine: { ...one.machine, ...host } } : one,
  );
  writeFileSync(join(reports, SUITE_HISTORY_FILE), moved.map((one) => `${JSON.stringify(one)}\n`).join(""));
}

test("an update of Node within its major version keeps the baseline, and is named where it coincides", async (t) => {
  const [place, node] = [nights(t), `${process.version.split(".")[0]}.0.99`];
  await play(place, FAILING, GOOD);
  moveHost(place, { node });
  const played = await play(place, FAILING, [25, 25, 25]);
  assert.deepEqual(exitCodes(played), [0, 0, 1]);
  assert.ok(played[2]?.headline.includes(`; Node changed too, from ${node} to ${process.version}`));
});

test("an open regression outlives a change of host until it is accepted", async (t) => {
  const place = nights(t);
  await play(place, FAILING, [...GOOD, 25, 25, 25]);
  moveHost(place, { cpu: "a retired CPU" });
  const played = await play(place, FAILING, [25, 25, 25, 25]);
  assert.deepEqual(exitCodes(played), [3, 3, 3, 3], "also once the new host has a baseline");
  const last = played.at(-1) as DecidedNight;
  assert.match(last.headline, /^Regression .* since 2026-01-07, .* open on another kind of host \(a retired CPU, /);
  assert.deepEqual(exitCodes(await play(place, `${FAILING}${accepting(last)}`, [25])), [0]);
});

test("a host with a baseline from before another host's regression decides for itself", async (t) => {
  const place = nights(t);
  await play(place, FAILING, [5, 5, 5, ...GOOD, 25, 25, 25]);
  moveHost(place, { cpu: "another CPU" }, (i) => i >= 3);
  assert.deepEqual(exitCodes(await play(place, FAILING, [5])), [0]);
});

test("a metric renamed from its alias keeps its baseline and its chart; a level of zero is not shown as the floor", async (t) => {
  const place = nights(t);
  const night = async (name: string, value: number): Promise<DecidedNight> =>
    await place.night(await suiteOf(`${HEAD}figures: [${name}]\nregressions: fail\n`), () => ({
      figures: [{ name, value, unit: "share", better: "lower" }],
    }));
  for (let i = 0; i < 6; i++) await night("put.steady.unanswered", 0);
  for (let i = 0; i < 2; i++) await night("put.steady.errors", 0.04);
  assert.match((await night("put.steady.errors", 0.04)).headline, /^Regression .* \(at most 0\.1 % to 4 %\)/);
  const page = readFileSync(join(place.reports, "index.html"), "utf8");
  assert.deepEqual(page.match(/(?<=<figure><h3><code>)[^<]+/g), ["put.steady.errors"]);
});

test("a suite that fails on regressions warns while it has no baseline", async (t) => {
  const played = await play(nights(t), FAILING, [5, 5, 5, 5]);
  assert.deepEqual(
    played.map(({ outcome }) => outcome.notes.some(({ subject }) => subject === "regressions")),
    [true, true, true, false],
  );
});

test("a threshold on the baseline is inconclusive without one, and a miss never becomes the baseline", async (t) => {
  const [place, suite] = [nights(t), `${HEAD}thresholds: [put.steady.p99 < baseline + 10%]\n`];
  const played = await play(place, suite, [5, 5.2, null, 5.8, 5.8, 5.8, 5.8, 5.8]);
  assert.deepEqual(exitCodes(played), [3, 0, 3, 1, 1, 1, 1, 1]);
  assert.match(played[0]?.headline ?? "", /no baseline yet/);
  const last = played.at(-1) as DecidedNight;
  assert.match(last.headline, /baseline \+ 10%: missed with 5\.80 ms \(baseline 5\.10 ms, limit 5\.61 ms\)/);
  assert.equal(last.runs[0]?.times, 3, "a miss is measured again");
  assert.match(place.said.at(-1) ?? "", /^MISSED .*: put\.steady\.p99 < baseline \+ 10%\n/);
  assert.doesNotMatch(last.runs[0]?.command ?? "", /baseline/);
  assert.deepEqual(exitCodes(await play(place, `${suite}${accepting(last)}`, [5.8, 6.5])), [0, 1]);
});

test("a single run says that it has no baseline", () => {
  const read = parseThreshold("put.steady.p99 < baseline + 10%", new Map([["put.steady.p50", "ns"]]));
  assert.match(String(read), /a single run has no history and so no baseline/);
});

test("a suite cannot gate on regressions without tracking a metric", async () => {
  await assert.rejects(suiteOf(`${HEAD}regressions: fail\n`), /regressions: no metric is tracked/);
});
