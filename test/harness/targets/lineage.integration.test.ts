/** The releases and commits between two targets. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type Location, search } from "../../../src/harness/reproduce/bisect/search.ts";
import { lineageOf } from "../../../src/harness/targets/lineage.ts";
import { ScratchRepository } from "../../support/git.ts";
import { temporaryDirectory } from "../cluster/support.ts";
import { between, CONTEXT, read } from "./ends.ts";

/** Commits a change of etcd-ts's source. */
const edit = (repository: ScratchRepository, subject: string) => repository.commit(subject, { [`src/${subject}`]: "" });

test("every commit is found, also on a branch that forked before the older end and merged the main line", async (t) => {
  const repository = new ScratchRepository(temporaryDirectory(t));
  const at = (revision: string): string => `ts@git:${repository.root}#${revision}`;
  edit(repository, "root");
  repository.git("branch", "topic");
  const oldest = edit(repository, "oldest");
  edit(repository, "main 1");
  repository.git("checkout", "topic");
  const early = edit(repository, "topic 1");
  repository.git("merge", "--no-edit", "main");
  edit(repository, "topic 2");
  repository.git("checkout", "main");
  edit(repository, "main 2");
  await assert.rejects(between(at("main"), at("HEAD")), /are the same commit$/);
  repository.git("merge", "--no-edit", "topic");
  const lineages = [await between(at(oldest), at("main")), await between(at("main"), at(oldest))];
  for (const change of repository.git("rev-list", `${oldest}..main`).split("\n")) {
    const changed = `${change} ${repository.git("rev-list", "--ancestry-path", `${change}..main`)}`;
    for (const lineage of lineages) {
      const result = await search(lineage, {
        symptom: "failure",
        tallyOf({ id }) {
          const shown = changed.includes(id) === lineage.isFix ? 0 : 50;
          return { shown, clean: 50 - shown, inconclusive: 0, isUnbuildable: false };
        },
        run: async () => false,
      });
      const { kind, candidates, merges } = result as Location;
      assert.deepEqual([kind, candidates[0]?.id], ["found", change]);
      if (change === early) assert.equal(merges.length, 2);
    }
  }
});

test("diverging ends are searched from their merge base", async (t) => {
  const repository = new ScratchRepository(temporaryDirectory(t));
  const at = (revision: string): string => `ts@git:${repository.root}#${revision}`;
  const base = edit(repository, "base");
  const docs = repository.commit("docs", { "README.md": "" });
  const bad = edit(repository, "bad");
  repository.git("checkout", "-b", "release", base);
  const good = edit(repository, "backport");
  const { line, isFix, divergedGood } = await between(at("release"), at("main"));
  assert.deepEqual([line.map(({ id }) => id), isFix, divergedGood?.id], [[base, docs, bad], false, good]);
  await assert.rejects(between(at("release"), at(docs)), /diverge at \w{10} base, whose build is that of --bad/);
});

test("ends with the same build get a warning, and runs of their own", async (t) => {
  const repository = new ScratchRepository(temporaryDirectory(t));
  const at = (revision: string): string => `ts@git:${repository.root}#${revision}`;
  const base = edit(repository, "base");
  const docs = repository.commit("docs", { "README.md": "" });
  const logged: string[] = [];
  const { line } = await lineageOf(read(at(base)), read(at(docs)), { ...CONTEXT, log: (text) => logged.push(text) });
  assert.deepEqual(
    line.map(({ id, sameBuildAs }) => sameBuildAs ?? id),
    [base, docs],
  );
  assert.match(logged.join(), /^warning: .* have the same build/);
});

test("commits with the same build are tested once, and only the oldest of them can be the change", async (t) => {
  const repository = new ScratchRepository(temporaryDirectory(t));
  const at = (revision: string): string => `etcd@git:${repository.root}#${revision}`;
  const oldest = repository.commit("oldest", { "server/a.go": "1" });
  repository.git("checkout", "-b", "topic");
  const parent = repository.commit("test", { "server/a_test.go": "", "tests/e2e/cluster.go": "" });
  const change = repository.commit("\x1b]0;title\x07\x1b[31mred\x1b[0m\b\u202ebug", { "tests/go.mod": "" });
  repository.commit("changelog", { "CHANGELOG/3.md": "" });
  repository.git("checkout", "main");
  repository.git("merge", "--no-ff", "--no-edit", "topic");
  const newest = repository.commit("docs", { "README.md": "" });
  for (const [goodEnd, badEnd, sides] of [
    [oldest, newest, [parent, change]],
    [newest, oldest, [change, parent]],
  ] as const) {
    const { kind, candidates, good, bad } = (await search(await between(at(goodEnd), at(badEnd)), {
      symptom: "failure",
      tallyOf({ id }) {
        assert.ok(id === oldest || id === newest, "the two ends are the only builds");
        const shown = id === badEnd ? 50 : 0;
        return { shown, clean: 50 - shown, inconclusive: 0, isUnbuildable: false };
      },
      run: async () => false,
    })) as Location;
    assert.deepEqual([kind, good.id, bad.id], ["found", ...sides]);
    assert.deepEqual(
      candidates.map(({ title }) => title),
      [`${change.slice(0, 10)} red  bug`],
    );
  }
});
