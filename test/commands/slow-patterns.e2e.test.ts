/** `run` and `check` with patterns that backtrack: a harmless leading wildcard, and one that never ends. */
import { equal, match, ok } from "node:assert/strict";
import { test } from "node:test";
import { slowPatternText } from "../../src/harness/model/doubts.ts";
import { eventText } from "../../src/harness/report/text/event.ts";
import { readEvents, readVerdict } from "../../src/harness/stored/run-files.ts";
import { faultline, Workspace } from "../support/faultline.ts";
import { assertShows } from "../support/shown.ts";

const PLAN = String.raw`
name: patterns
seed: 1
members: 1
failOnLog: [".*never logged"]
apps:
  - name: habit
    command: [sh, -c, "printf '%01000000d\\nstarted\\ntook over\\n' 0; exec sleep 600"]
    ready: { line: ".*started" }
    leads: { from: '.*(?<verb>\S+) over' }
  - name: slow
    count: 2
    command: [sh, -c, "printf '%0100d\\nstarted\\nleading\\n' 0; exec sleep 600"]
    ready: { line: ^started }
    leads: { from: ^leading, until: "^(0+)+1" }
phases: [{ name: serving, duration: 1s }]
`;

test("a pattern that times out is named, also by `check`, and is no evidence against any application", async (t) => {
  const workspace = new Workspace(PLAN);
  t.after(() => workspace.remove());
  const { code, stdout, stderr } = await workspace.run("--trust").ended;
  equal(code, 3, stdout + stderr);
  const [folder] = workspace.runs();
  ok(folder !== undefined);
  const { headline, outcome, checks } = readVerdict(folder);
  assertShows(headline, slowPatternText({ app: "slow", key: "leads.until", pattern: "^(0+)+1" }));
  equal(outcome.reasons[0]?.cause, "slow-pattern");
  match(checks.find(({ check }) => check === "app-exclusion")?.summary ?? "", /^habit: 1 /);
  equal((await faultline("check", folder)).code, 3);
  equal(readVerdict(folder).headline, headline);
});

const STARTING = String.raw`
name: starting
seed: 1
members: 1
apps:
  - name: slow
    command: [sh, -c, "printf '%0100d\\n' 0; exec sleep 600"]
    ready: { line: "^(0+)+1|^started", within: 5m }
    verify: ["false"]
phases: [{ name: serving, duration: 1s }]
`;

test("a run whose `ready.line` times out does not test an application that is still starting", async (t) => {
  const workspace = new Workspace(STARTING);
  t.after(() => workspace.remove());
  const { code, stdout, stderr } = await workspace.run("--trust").ended;
  equal(code, 3, stdout + stderr);

  const [folder] = workspace.runs();
  ok(folder !== undefined);
  const end = readEvents(folder).find((event) => event.kind === "ended-early");
  equal(end.cause, "pattern");
  assertShows(end.reason, "slow-n1");
  assertShows(stderr, eventText(end));
  equal(readVerdict(folder).outcome.reasons[0]?.cause, "slow-pattern");
  equal((await faultline("check", folder)).code, 3);
});
