/** Plans as people write them: what YAML, other tools and copied pages bring along is read, or named. */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Plan } from "../../../src/harness/model/plan.ts";
import { parsePlan } from "../../../src/harness/plan/plan.ts";
import { PLAN_MAX_BYTES, PlanError } from "../../../src/harness/plan/text.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import fc from "../../support/fast-check.ts";

const TEXT = `name: small
description: A small one.
keys: { prefix: t/, count: 1000, valueBytes: 32 }
clients: { connectionsPerMember: 1, deadline: 1s }
phases:
  - name: only
    open: { ratePerSecond: 10 }
    duration: 90s
    mix: { put: 1 }
    measured: true
faults:
  - { pause: { member: leader }, phase: only, at: 0s, duration: 1s }
checks: [linearizable]
`;

const read = (text: string): Plan => parsePlan(text, "p.yaml", () => 7, BUILT_IN);
const PLAN = read(TEXT);

function changed(from: string, to: string): string {
  assert.ok(TEXT.includes(from), from);
  return TEXT.replace(from, to);
}

function refusal(text: string): string {
  try {
    read(text);
  } catch (error) {
    assert.ok(error instanceof PlanError, String(error));
    return error.message;
  }
  return assert.fail("it was read");
}

test("another way to write a value is the same plan", () => {
  for (const [from, to] of [
    ["duration: 90s", "duration: 1m30s"],
    ["duration: 90s", "duration: 90 s"],
    ["duration: 90s", "duration: 1.5m"],
    ["count: 1000", "count: 1_000"],
    ["count: 1000", 'count: "1000"'],
    ["count: 1000", "count: +1000"],
    ["count: 1000", "count: 1e3"],
    ["at: 0s", "at: 0"],
    ["measured: true", "measured: yes"],
    ["measured: true", "measured: On"],
    ["name: small", "target:\nname: small"],
    ["name: small", "leases:\nname: small"],
    ["checks: [linearizable]", "checks: linearizable"],
    ["name: small", "---\nname: small"],
    ["name: small", "%YAML 1.1\n---\nname: small"],
    ["checks:", "x-mine: { what: ever }\nchecks:"],
  ] as const)
    assert.deepEqual(read(changed(from, to)), PLAN, to);
  assert.deepEqual(read(JSON.stringify({ ...PLAN, seed: undefined }, null, "\t")), PLAN, "JSON with tabs");
});

test("a name may look like a number or an answer", () => {
  for (const name of ["2024", "007", "1_000", "yes", "true", "1.50"]) {
    const { phases, faults } = read(
      TEXT.replace("name: only", `name: ${name}`).replace("phase: only", `phase: ${name}`),
    );
    assert.deepEqual([phases[0]?.name, faults[0]?.phase], [name, name]);
  }
});

test("a list or a text without anything in it is left out, and a number is missed", () => {
  const { description, faults } = read(
    changed("  - { pause", "#  - { pause").replace("description: A small one.", "description:"),
  );
  assert.deepEqual([description, faults], ["", []]);
  assert.match(refusal(changed("count: 1000", "count: ")), /^p\.yaml:3:21 keys\.count: .*number/);
  assert.match(refusal(changed("duration: 90s", "duration:")), /^p\.yaml:8:5 phases\.0\.duration: is missing/);
});

test("a wrong value is said with what is wanted there", () => {
  for (const [from, to, expected] of [
    ["count: 1000", "count: many", '3:21 keys.count: a number is wanted, not "many"'],
    ["count: 1000", "count: 1.5", "3:21 keys.count: a whole number is wanted, not 1.5"],
    ["phases:", "phase:", "1:1 phases: is missing (a list)\np.yaml:5:1 phase: unknown setting; did you mean phases?"],
    ["name: small", "name:small", "1:1 no setting: write `name: value`, with a space behind the colon"],
  ] as const)
    assert.equal(refusal(changed(from, to)), `p.yaml:${expected}`);
});

test("anchors and merge keys save writing, as often as a plan is long", () => {
  const one = "  - { pause: { member: leader }, phase: only, at: 0s, duration: 1s }\n";
  const many = Array.from({ length: 99 }, () => "  - { <<: *cut, at: 0s }\n").join("");
  const text = changed(one, `${one.replace("- {", "- &cut {")}${many}`);
  assert.equal(read(text).faults.length, 100);
  const merged = changed("phases:", "x-load: &load { open: { ratePerSecond: 10 }, mix: { put: 1 } }\nphases:").replace(
    "    open: { ratePerSecond: 10 }\n",
    "    <<: *load\n",
  );
  assert.deepEqual(read(merged), PLAN);
  assert.equal(refusal(changed("open:", "<<: *load\n    open:")), "p.yaml:7:9 no &load stands before this");
  // What is wrong in a merged map is said where it is used.
  const wrong = merged.replace("    mix: { put: 1 }\n", "").replace("{ put: 1 } }", "{ putt: 1 } }");
  assert.match(refusal(wrong), /^p\.yaml:\d+:\d+ phases\.0\.mix\.putt: unknown setting/);
});

test("a duration says its unit and lasts some time", () => {
  assert.equal(
    refusal(changed("duration: 90s", "duration: 5")),
    'p.yaml:8:5 phases.0.duration: "5" is not a duration: add the unit, 5s or 5ms',
  );
  assert.match(refusal(changed("duration: 90s", "duration: 0s")), /phases\.0\.duration: no time at all/);
  assert.match(refusal(changed("duration: 90s", "duration: 25h")), /phases\.0\.duration: "25h" is more than 24h/);
});

test("what does not belong into YAML is named, and not what follows from it", () => {
  const odd = (text: string): readonly string[] => refusal(text).split("\n");
  assert.deepEqual(odd(changed("    open", "\topen")), ["p.yaml:7:1 a tab, where YAML indents with spaces"]);
  assert.deepEqual(odd(`\`\`\`yaml\n${TEXT}\`\`\`\n`), [
    "p.yaml:1:1 the fence belongs to the page that this was copied from: leave it out",
  ]);
  assert.deepEqual(odd(changed("name: small", "name:\u00a0small")), [
    "p.yaml:1:6 a special space (U+00A0): type a plain one",
  ]);
  assert.equal(
    odd(changed("    open", "\u00a0\u00a0\u00a0\u00a0open"))[0],
    "p.yaml:7:1 a special space (U+00A0): type a plain one",
  );
  assert.equal(read(changed("A small one.", "A\u00a0small one.")).description, "A\u00a0small one.");
  assert.deepEqual(odd(`${TEXT}---\n${TEXT}`), ["p.yaml:14:1 a plan is one document, and here another one begins"]);
  assert.deepEqual(odd(`${TEXT}name: other\n`), ["p.yaml:14:1 name stands twice in the same map"]);
  assert.deepEqual(odd(`${TEXT}? [a, b]\n: 1\n`), ["p.yaml:14:3 a key is a word, not a list or a map"]);
  assert.deepEqual(odd("# nothing yet\n"), ["p.yaml: empty, not a plan"]);
  assert.match(refusal(changed("mix: { put: 1 }", "<<: 7")), /Merge sources must be maps/);
});

test("whatever the YAML is, it is a plan or refused", () => {
  assert.match(refusal("phases: &p [*p]"), /^p\.yaml:1:13 this is part of &p$/);
  assert.match(refusal("target: &t { a: { b: *t } }"), /this is part of &t/);
  const pieces = [
    ...[
      "a",
      "1",
      "~",
      ": ",
      "- ",
      "? ",
      ", ",
      "{",
      "}",
      "[",
      "]",
      "\n",
      "\n  ",
      "\t",
      "|",
      ">",
      "'",
      '"',
      "#",
      "!!set ",
      "!x ",
      "%",
      "---\n",
    ],
    ...[
      "&a ",
      "*a",
      "<<: ",
      "phases: ",
      "faults: ",
      "target: ",
      "kind: ",
      "loop: ",
      "fault: ",
      "atMs: ",
      "__proto__: ",
      "x-a: ",
      ".inf",
    ],
  ];
  fc.assert(
    fc.property(fc.array(fc.constantFrom(...pieces), { maxLength: 20 }), fc.nat(TEXT.length), (drawn, at) => {
      for (const text of [drawn.join(""), TEXT.slice(0, at) + drawn.join("") + TEXT.slice(at)])
        try {
          read(text);
        } catch (error) {
          if (!(error instanceof PlanError)) throw error;
        }
    }),
    { numRuns: 300 },
  );
});

test("what goes past a limit is refused, and a long text takes no longer than its length", () => {
  assert.equal(refusal(" ".repeat(PLAN_MAX_BYTES + 1)), "p.yaml: more than 256 KiB: not a plan");
  assert.match(refusal(`a: &a 1\nb: [${"*a, ".repeat(1001)}]`), /more than 1000 aliases/);
  const layers = Array.from({ length: 9 }, (_, i) => `a${i + 1}: &a${i + 1} [${`*a${i}, `.repeat(9)}]\n`);
  assert.match(refusal(`a0: &a0 x\n${layers.join("")}`), /^p\.yaml: /);
  // Minutes, if every key were compared with every other.
  const keys = `{ ${Array.from({ length: 35_000 }, (_, i) => `a${i}`).join(",")} }`;
  for (const text of [keys, "[".repeat(5000)]) {
    const lines = refusal(text).split("\n");
    assert.ok(lines.length <= 21, `${text.slice(0, 10)}: ${lines.length} lines`);
  }
});
