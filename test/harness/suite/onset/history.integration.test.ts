/** The commits that a failed suite run lists, whatever has happened to the repository since the last pass. */
import assert from "node:assert/strict";
import { readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { printable } from "../../../../src/commands/shared/printable.ts";
import { about } from "../../../../src/harness/model/outcome.ts";
import { junitOf } from "../../../../src/harness/report/ci/junit.ts";
import { resultMarkdown } from "../../../../src/harness/report/document/markdown.ts";
import { readSuiteHistory } from "../../../../src/harness/stored/suite-history.ts";
import { mergeFolders } from "../../../../src/harness/suite/folder/merge-folders.ts";
import { Repository } from "../../../../src/harness/targets/source/repository.ts";
import { fakeSuiteRunner } from "../fake-runner.ts";
import { failing, Nights, STALE_READ } from "./nights.ts";

const subjectsOf = ({ range }) => range.commits.map(({ subject }) => subject);

async function afterPass(t) {
  const nights = new Nights(t);
  const first = nights.commit("first");
  const good = nights.commit("good");
  await nights.run();
  return { nights, first, good };
}

test("a new failure lists ten commits and a git log, then bisect, and the accepting line last", async (t) => {
  const { nights, good } = await afterPass(t);
  const bad = nights.commit(...Array.from({ length: 12 }, (_, i) => `change ${i + 1}`));
  const { suiteRun, document, text, onset } = await nights.run(STALE_READ);
  assert.deepEqual(
    [onset.good.commit, onset.good.startedAt.slice(0, 10), onset.mayBeOlder, onset.range.count],
    [good, "2026-01-01", true, 12],
  );
  assert.equal(text.match(/^ +[0-9a-f]{10} change \d+ \(Test\)$/gm).length, 10);
  assert.match(text, new RegExp(`change 3 .*\n.* git -C \\S+ log ${good.slice(0, 12)}..${bad.slice(0, 12)}`));
  const [search, accepting] = document.next.slice(-2);
  assert.equal(search.command, suiteRun.bisect.command);
  assert.match(accepting.text, /`--known FILE`/);
  const at = (commit) => nights.target.replace("#main", `#${commit}`);
  assert.deepEqual(document.json.bisect.args, [
    ...["bisect", "safety", "--seed", `${suiteRun.runs[0].seed}`, "--check", "linearizable, stale read"],
    ...["--good", at(good), "--bad", at(bad)],
  ]);
});

test("a failure that goes on keeps its range and is not new, but another one beside it is", async (t) => {
  const { nights } = await afterPass(t);
  nights.commit("bad");
  const { onset } = await nights.run(STALE_READ);
  nights.commit("undecided");
  await nights.run({ exitCode: 3 });
  nights.repository.git("checkout", "--quiet", "--orphan", "rewritten");
  nights.commit("later");
  const again = await nights.run(STALE_READ);
  assert.deepEqual([again.onset.good, again.onset.bad, again.onset.range], [onset.good, onset.bad, onset.range]);
  assert.equal(again.suiteRun.bisect, undefined);
  assert.match(again.text, /faultline bisect safety/);
  nights.repository.git("checkout", "--quiet", "main");
  nights.commit("crash");
  const crash = failing({ kind: "crash", site: "out of range" });
  const both = await nights.run({ ...STALE_READ, evidence: [...STALE_READ.evidence, ...crash.evidence] });
  assert.ok(both.suiteRun.bisect.args.includes("crash (out of range)"));
  assert.equal(both.suiteRun.runs[0].onsets.length, 2);
});

test("a first night, and a commit that has passed before, get no bisection", async (t) => {
  const nights = new Nights(t);
  nights.commit("only");
  const first = await nights.run(STALE_READ);
  assert.equal(first.onset.good, undefined);
  await nights.run();
  const same = await nights.run(STALE_READ);
  assert.deepEqual(
    [same.onset.range.kind, same.onset.good.startedAt.slice(0, 10), same.onset.bad.dirtyTree],
    ["same", "2026-01-02", undefined],
  );
  const dirty = await nights.run(failing({ kind: "crash", site: null }), { dirtyTree: "abc" });
  assert.deepEqual(
    [dirty.onset.range.kind, dirty.onset.good.dirtyTree, dirty.onset.bad.dirtyTree],
    ["same", undefined, "abc"],
  );
  for (const { text, suiteRun } of [first, same, dirty]) assert.ok(!suiteRun.bisect && !/faultline bisect/.test(text));
  nights.commit("next");
  await nights.run();
  nights.commit("last");
  assert.match((await nights.run(STALE_READ)).onset.seenBefore, /^2026-01-03/);
});

test("a working tree of Go etcd is bisected between its commits, with its suffixes", async (t) => {
  const nights = new Nights(t);
  nights.target = `etcd@git:${nights.repository.root}+failpoints`;
  const good = nights.commit("good");
  await nights.run();
  nights.commit("bad");
  const { suiteRun, onset } = await nights.run(STALE_READ, { dirtyTree: "abc" });
  assert.ok(suiteRun.bisect.args.includes(`etcd@git:${nights.repository.root}#${good}+failpoints`));
  assert.equal(onset.bad.dirtyTree, "abc");
});

test("a merge lists the commits of its branch, although they are older than the last pass", async (t) => {
  const nights = new Nights(t);
  nights.commit("first");
  nights.repository.git("switch", "--quiet", "--create", "side");
  nights.repository.commit("side", { other: "" });
  nights.repository.git("switch", "--quiet", "main");
  nights.commit("good");
  await nights.run();
  nights.repository.git("merge", "--quiet", "--message", "merge", "side");
  assert.deepEqual(subjectsOf((await nights.run(STALE_READ)).onset), ["merge", "side"]);
});

test("after a force push, the list starts where the histories part, or at an earlier pass", async (t) => {
  for (const isPruned of [false, true]) {
    const { nights, good } = await afterPass(t);
    nights.commit("dropped");
    await nights.run();
    nights.repository.git("reset", "--quiet", "--hard", good);
    nights.commit("rewritten");
    if (isPruned) {
      nights.repository.git("reflog", "expire", "--expire=now", "--all");
      nights.repository.git("prune");
    }
    const { onset, suiteRun } = await nights.run(STALE_READ);
    assert.deepEqual(subjectsOf(onset), ["rewritten"]);
    assert.deepEqual(
      [onset.range.kind, onset.range.from],
      isPruned ? ["ancestor", good] : ["diverged", onset.good.commit],
    );
    assert.equal(suiteRun.bisect.command.includes(good), isPruned);
  }
});

test("a rollback behind every pass, and an unrelated history, get no bisection", async (t) => {
  const { nights, first } = await afterPass(t);
  nights.repository.git("reset", "--quiet", "--hard", first);
  const older = await nights.run(STALE_READ);
  assert.equal(older.onset.range.kind, "older");
  nights.repository.git("checkout", "--quiet", "--orphan", "other");
  nights.commit("unrelated");
  const gone = await nights.run(failing({ kind: "crash", site: null }));
  assert.equal(gone.onset.range.kind, "gone");
  assert.deepEqual([older.onset.bisect, gone.onset.bisect], [undefined, undefined]);
});

test("a shallow clone gets the command that deepens it, and the next night lists the commits", async (t) => {
  const { nights } = await afterPass(t);
  nights.commit("one", "two");
  const clone = join(nights.folder, "clone");
  nights.repository.git("clone", "--quiet", "--depth=1", `file://${nights.repository.root}`, clone);
  nights.target = `ts@git:${clone}#main`;
  assert.ok((await nights.run(STALE_READ)).text.includes(`git -C ${clone} fetch --unshallow\n`));
  const context = { environment: process.env, log: () => undefined, signal: new AbortController().signal };
  await assert.rejects(
    (await Repository.open(clone, context)).commitOf("HEAD~1"),
    /shallow, so run git fetch --unshallow/,
  );
  nights.repository.git("-C", clone, "fetch", "--quiet", "--unshallow");
  assert.deepEqual(subjectsOf((await nights.run(STALE_READ)).onset), ["two", "one"]);
});

test("merge lists the commits from what a shard without a history has stored, and needs no repository", async (t) => {
  const { nights } = await afterPass(t);
  nights.commit("one", "two");
  const shards = [];
  nights.entries = { plans: ["safety"], search: ["elections"], budget: "1m" };
  for (const index of [1, 2]) {
    const runner = Object.assign(fakeSuiteRunner(t), { startMs: nights.fake.startMs, spendsBudget: true });
    const script = (run) => ({ tookMs: 60_000, ...(run.startsWith("safety") && STALE_READ) });
    await nights.run(script, { shard: { index, of: 2 }, runner });
    shards.push(runner.reports);
  }
  rmSync(nights.repository.root, { recursive: true });
  const merged = mergeFolders(shards, nights.fake.reports, Infinity, readSuiteHistory);
  assert.deepEqual(subjectsOf(merged.runs[0].onsets[0]), ["two", "one"]);
  assert.deepEqual([merged.bisect.args[1], merged.commitLogs], ["safety", undefined]);
});

test("a commit's subject and author stay text in the terminal, Markdown, JUnit and the dashboard", async (t) => {
  const { nights } = await afterPass(t);
  const subject = "``` <script>x</script> ]]> \u001b[31mred\r::error::a \u202e##[error]b $(id) @all";
  nights.repository.git("commit", "--quiet", "--allow-empty", "--author=*Eve* & co <e@example.com>", "-m", subject);
  const { text, document } = await nights.run(STALE_READ);
  const shown = "``` <script>x</script> ]]> red ::error::a  ##[error]b $(id) @all (*Eve* & co)";
  assert.ok(text.includes(shown), text);
  assert.doesNotMatch(printable(text), /^\s*::|##\[/m);
  assert.match(resultMarkdown(document), /\n````\n\w{10} ``` <script>.*co\)\n````\n/);
  const junit = junitOf("own", document.outcome, document.stepsOfFailures);
  for (const markup of [junit, readFileSync(join(nights.fake.reports, "index.html"), "utf8")]) {
    assert.match(markup, /&lt;script&gt;x.*\(\*Eve\* &amp; co\).*faultline bisect safety/s);
    assert.ok(!markup.includes("<script>x"));
  }
});

test("a pass with another version of the plan does not vouch for its build", async (t) => {
  const { nights } = await afterPass(t);
  nights.commit("harmless");
  assert.equal((await nights.run(STALE_READ)).onset.hasPlanChanged, undefined);
  await nights.run();
  nights.entries = { plans: [{ plan: "safety", members: 5 }] };
  const crash = failing({ kind: "crash", site: null });
  const same = (await nights.run(crash)).onset;
  assert.deepEqual([same.range.kind, same.hasPlanChanged], ["same", true]);
  await nights.run();
  nights.commit("innocent");
  nights.entries = { plans: [{ plan: "safety", members: 5, rate: 50 }] };
  const { onset } = await nights.run(failing({ kind: "crash", site: "out of range" }));
  assert.deepEqual([onset.range.kind, onset.hasPlanChanged], ["ancestor", true]);
});

test("a failure that goes on says so, and keeps the seed that failed on its first bad build", async (t) => {
  const { nights } = await afterPass(t);
  nights.commit("bad");
  const first = await nights.run(STALE_READ);
  nights.commit("later");
  const again = await nights.run(STALE_READ);
  assert.deepEqual([first.onset.isReported, again.onset.isReported], [undefined, true]);
  assert.notEqual(again.suiteRun.runs[0].seed, first.suiteRun.runs[0].seed);
  assert.equal(again.onset.bisect, first.onset.bisect);
});

test("the dashboard does not date a violation from an earlier failure of the same entry", async (t) => {
  const { nights } = await afterPass(t);
  const head = () => readFileSync(join(nights.fake.reports, "index.html"), "utf8").split("</header>")[0];
  nights.commit("slow");
  await nights.run({ exitCode: 1, evidence: [{ ...about("threshold", "p99"), kind: "threshold", summary: "slow" }] });
  const stale = nights.commit("stale").slice(0, 7);
  await nights.run(STALE_READ);
  assert.match(head(), new RegExp(`${stale}.*Fri 2 Jan`));
  nights.commit("later");
  await nights.run(STALE_READ);
  assert.match(head(), new RegExp(`Sat 3 Jan.*${stale}`));
});

test("the commits are listed whatever encoding the user has chosen for git's log", async (t) => {
  const { nights } = await afterPass(t);
  nights.commit("Größe");
  nights.repository.git("config", "i18n.logOutputEncoding", "ISO-8859-1");
  assert.deepEqual(subjectsOf((await nights.run(STALE_READ)).onset), ["Größe"]);
});
