/** Which targets continue each other's series. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Successions } from "../../../../src/harness/metrics/trends/successions.ts";
import type { SuiteRun } from "../../../../src/harness/model/suite-run.ts";

const on = (target: string) => ({ suite: "s", plan: "p", target });

/** A suite run for each text, which lists its targets, on the days from 2026-01-01 on. */
function historyOf(...nights: readonly string[]): SuiteRun[] {
  return nights.map((targets, index) => ({
    suite: "s",
    startedAt: `2026-01-0${index + 1}T02:00:00.000Z`,
    runs: targets
      .split(" ")
      .map((target) => ({ ...on(target), isReplaceable: true, version: target === "etcd=missing" ? null : "1" })),
  })) as unknown as SuiteRun[];
}

/** The targets whose values are in the series of the last suite run's last target. */
function seriesOf(history: readonly SuiteRun[]): string {
  const targets = new Successions(history).targetsOver(history, on(history.at(-1)?.runs.at(-1)?.target as string));
  return targets.filter((target, index) => history[index]?.runs.some((run) => run.target === target)).join(" ");
}

test("a new path or checkout continues the one of its kind that has gone", () => {
  for (const [nights, series] of [
    [["etcd=1", "etcd=2", "etcd=3"], "etcd=1 etcd=2 etcd=3"],
    [["kv.yaml", "./kv.yaml", "../kv.yaml"], "kv.yaml ./kv.yaml ../kv.yaml"],
    [["ts=1", "ts@git:.#a", "ts", "ts@git:.#b"], "ts=1 ts@git:.#a ts@git:.#b"],
    [["etcd=old ts=1 etcd=1", "etcd=old ts=2 etcd=2"], "etcd=1 etcd=2"],
    [["etcd=1 etcd=1+failpoints", "etcd=2 etcd=2+failpoints"], "etcd=1+failpoints etcd=2+failpoints"],
  ] as const)
    assert.equal(seriesOf(historyOf(...nights)), series);
});

test("releases, bare names, other stores, additions and ambiguous changes start a series", () => {
  for (const [before, after] of [
    ["etcd@3.7.4", "etcd@3.7.5"],
    ["etcd@3.7.5", "etcd=1"],
    ["etcd", "etcd=1"],
    ["ts=1", "ts"],
    ["kv.yaml", "other/kv.yaml"],
    ["kv.yaml@1.0.0", "kv.yaml@2.0.0"],
    ["ts=1", "etcd=1"],
    ["etcd@git:.#a", "etcd@git:.#b+instrumented"],
    ["etcd=1", "etcd=1 etcd=2"],
    ["etcd=1 etcd=2", "etcd=3"],
    ["etcd=1", "etcd=2 etcd=3"],
  ] as const)
    assert.equal(seriesOf(historyOf(before, after)), after.split(" ").at(-1), `${before}, then ${after}`);
});

test("another suite's targets and a lone shard replace nothing", () => {
  for (const other of [{ suite: "other" }, { shard: { index: 1, of: 2 } }]) {
    const history = historyOf("etcd=1", "etcd=2", "etcd=3");
    assert.equal(seriesOf(history.with(1, { ...history[1], ...other } as SuiteRun)), "etcd=1 etcd=3");
  }
});

test("a replaced path that returns is still part of the series", () => {
  for (const builds of ["12341", "123415", "123435", "12312312"]) {
    const nights = [...builds].map((build) => `etcd=${build}`);
    const history = historyOf(...nights);
    assert.equal(seriesOf(history), nights.join(" "));
    assert.ok(new Successions(history).isAcceptedBy({ target: "etcd=3", since: "2026-01-04" }, on("etcd=1")));
  }
});

test("paths that ran side by side stay apart when they take turns", () => {
  assert.equal(seriesOf(historyOf("etcd=a etcd=b", "etcd=b", "etcd=a")), "etcd=a etcd=a");
  assert.equal(seriesOf(historyOf("etcd=a", "etcd=b", "etcd=a", "etcd=b etcd=a")), "etcd=a etcd=a etcd=a");
  assert.equal(seriesOf(historyOf("etcd=1", "etcd=2", "etcd=1 etcd=3")), "etcd=1 etcd=2 etcd=3");
});

test("the separate series of an earlier release stay apart, but its nightly builds form one", () => {
  for (const [before, after, series] of [
    ["abab", "aba", "aaaa"],
    ["aaab", "a", "aaaa"],
    ["12324", "15", "1232415"],
    ["aaa", "12a3", "aaa12a3"],
  ] as const) {
    const history = historyOf(...[...before, ...after].map((build) => `etcd=${build}`)).map((suiteRun, index) =>
      index < before.length ? { ...suiteRun, runs: suiteRun.runs.map(({ target }) => on(target)) } : suiteRun,
    );
    assert.equal(seriesOf(history as SuiteRun[]).replaceAll(/ ?etcd=/g, ""), series);
  }
});

test("a missing build beside the nightly one does not end the series", () => {
  assert.equal(seriesOf(historyOf("etcd=1", "etcd=1 etcd=missing", "etcd=2")), "etcd=1 etcd=1 etcd=2");
});

test("a target that returns beside its successor keeps its own series, its own row, and its later acceptances", () => {
  const history = historyOf("etcd=main", "etcd=trial", "etcd=trial etcd=main");
  const successions = new Successions(history);
  assert.equal(seriesOf(history), "etcd=main etcd=main");
  for (const run of history.flatMap(({ runs }) => runs)) assert.equal(successions.latestTarget("s", run), run.target);
  assert.equal(successions.isAcceptedBy({ target: "etcd=main", since: "2026-01-01" }, on("etcd=trial")), true);
  assert.equal(successions.isAcceptedBy({ target: "etcd=main", since: "2026-01-03" }, on("etcd=trial")), false);
  assert.equal(successions.isAcceptedBy({ target: "etcd=trial", since: "2026-01-01" }, on("etcd=main")), false);
});
