/** Upgrades in several steps and by replacement, through the whole command. */
import assert from "node:assert/strict";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { descriptionOf } from "../../../../src/harness/faults/kinds/upgrade.ts";
import { readEvents, readVerdict } from "../../../../src/harness/stored/run-files.ts";
import { Workspace } from "../../../support/faultline.ts";
import { nightlyTest } from "../../../support/nightly.ts";
import { ANY, patternOf } from "../../../support/shown.ts";

const SERVER = new URL("../../../../src/etcd/main.js", import.meta.url);
const PLAN = `
name: steps
members: 2
flags: { strict-reconfig-check: false }
keys: { count: 16 }
clients: { watchersPerMember: 1 }
phases:
  - { name: steady, open: { ratePerSecond: 50 }, duration: 2s, untilFaultsEnd: true, mix: { put: 1, get-linearizable: 1 } }
`;

/** A package whose server records the name of each member that it starts, and then runs `atStart`. */
function build(place: Workspace, name: string, atStart = "") {
  const folder = join(place.folder, name);
  const starts = join(folder, "starts");
  mkdirSync(join(folder, "dist/src/etcd"), { recursive: true });
  writeFileSync(starts, "");
  writeFileSync(join(folder, "package.json"), JSON.stringify({ name: "faultline", version: "0.0.1", type: "module" }));
  writeFileSync(
    join(folder, "dist/src/etcd/main.js"),
    `import { appendFileSync } from "node:fs";
    const [, member] = /--name[= ](n\\d+)/.exec(process.argv.join(" ")) ?? [];
    if (member) {
      appendFileSync(${JSON.stringify(starts)}, member + " ");
      ${atStart}
    }
    await import(${JSON.stringify(SERVER)});`,
  );
  return { target: `ts=${folder}`, started: () => readFileSync(starts, "utf8").trim().split(" ").sort() };
}

function workspace(t: TestContext): Workspace {
  const place = new Workspace(PLAN);
  t.after(() => place.remove());
  return place;
}

/** The steps all span the phase, so each must wait for the one before it. */
function run(place: Workspace, upgrades: readonly object[], others: readonly object[] = [], ...more: string[]) {
  const faults = [...upgrades.map((upgrade, i) => ({ name: `step-${i + 1}`, upgrade })), ...others];
  return place.run("--seed", "1", "--trust", "--set", `faults=${JSON.stringify(faults)}`, ...more).ended;
}

test("steps take turns, a replacement leaves only new members, and a rollback returns to the step before", async (t) => {
  const place = workspace(t);
  const [second, third] = [build(place, "second"), build(place, "third")];
  const { code, stdout, stderr } = await run(
    place,
    [
      { to: second.target, by: "replacement" },
      { to: third.target, rollback: true },
    ],
    [],
    "--set",
    "leases={ count: 1, ttl: 60s, keepAliveEvery: 1s, abandon: false }",
  );
  assert.equal(code, 0, stderr + stdout);
  assert.deepEqual(readEvents(place.runs()[0]).find(({ kind }) => kind === "leases-revoked").counts, { n3: 0, n4: 0 });
  const changes = readEvents(place.runs()[0]).filter(({ kind }) => /^member-(added|promoted|removed)$/.test(kind));
  assert.deepEqual(
    changes.map(({ kind, member }) => `${member} ${kind.slice("member-".length)}`),
    ["n3 added", "n3 promoted", "n1 removed", "n4 added", "n4 promoted", "n2 removed"],
  );
  const drained = readEvents(place.runs()[0]).filter(({ isDrained }) => isDrained);
  assert.deepEqual(
    drained.map(({ member }) => member),
    ["n3", "n1", "n4", "n2"],
  );
  assert.match(stderr, patternOf(`step-2: ${descriptionOf({ to: ANY, rollback: true }, [], "step-1")}`));
  assert.deepEqual(second.started(), ["n3", "n3", "n4", "n4"]);
  assert.deepEqual(third.started(), ["n3", "n4"]);
});

test("a new member that cannot join fails the run with its reason, and no later step begins", async (t) => {
  const place = workspace(t);
  const broken = build(place, "broken", 'console.error("panic: too many learner members"); process.exit(2);');
  // The load lasts until this fault has ended, and this fault waits for the failed step to leave the members alone.
  const later = {
    name: "later",
    reconfigure: { steps: ["add-learner", "remove-learner"] },
    at: "1s",
    duration: "100ms",
  };
  const { code, stdout, stderr } = await run(place, [{ to: broken.target, by: "replacement" }, { to: "ts" }], [later]);
  assert.equal(code, 1, stderr + stdout);
  assert.match(readVerdict(place.runs()[0]).headline, /n3.*too many learner members/);
  const unproven = readEvents(place.runs()[0]).filter(
    ({ kind, fault }) => kind === "fault-unproven" && fault !== "later",
  );
  assert.equal(unproven.length, 2);
  assert.equal(unproven[0].reason, "n3 crashed while it was joining");
  assert.match(unproven[1].reason, /\bstep-1\b/);
});

test("a flag that the new build refuses is named before the launch, or else when a member does not start", async (t) => {
  const place = workspace(t);
  const refusal = 'console.error("etcd-ts: unknown flag --strict-reconfig-check"); process.exit(64);';
  const late = await run(place, [{ to: build(place, "late", refusal).target }]);
  assert.equal(late.code, 3, late.stderr + late.stdout);
  const { outcome, crashed } = readVerdict(place.runs()[0]);
  assert.deepEqual([outcome.reasons[0].cause, crashed], ["flag-refused", []]);
  assert.match(outcome.reasons[0].summary, /n\d .*unknown flag --strict-reconfig-check/);
  assert.doesNotMatch(late.stdout, /faultline shrink/);

  const { target } = build(place, "early");
  const main = `if (process.argv.includes("--strict-reconfig-check=false")) { ${refusal} } await import("${SERVER}");`;
  writeFileSync(join(place.folder, "early/dist/src/etcd/main.js"), main);
  const early = await run(place, [{ to: target }]);
  assert.equal(early.code, 69, early.stderr + early.stdout);
  assert.match(early.stderr, /: unknown flag --strict-reconfig-check$/m);
  assert.equal(place.runs().length, 1);
});

nightlyTest("a new member that never finds the cluster fails the run, also while the next step waits", async (t) => {
  const place = workspace(t);
  const lost = build(place, "lost", 'console.error("panic: error validating peerURLs"); process.exit(1);');
  const { code, stdout, stderr } = await run(place, [{ to: lost.target, by: "replacement" }, { to: "ts" }]);
  assert.equal(code, 1, stderr + stdout);
  assert.match(readVerdict(place.runs()[0]).headline, /n3.*error validating peerURLs/);
  assert.equal(lost.started().length, 10);
});
