/** Tests the YAML side of plans: lenient values, anchors, pasted text, limits and error locations. */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Plan } from "../../../src/harness/model/plan.ts";
import { PlanError } from "../../../src/harness/plan/error.ts";
import { parsePlan } from "../../../src/harness/plan/plan.ts";
import { PLAN_MAX_BYTES } from "../../../src/harness/plan/text.ts";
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

function errorOf(text: string): string {
  try {
    read(text);
  } catch (error) {
    assert.ok(error instanceof PlanError, String(error));
    return error.message;
  }
  return assert.fail("the plan was accepted");
}

test("equivalent spellings of a value give the same plan", () => {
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

test("a name may look like a number or a boolean", () => {
  for (const name of ["2024", "007", "1_000", "yes", "true", "1.50"]) {
    const { phases, faults } = read(
      TEXT.replace("name: only", `name: ${name}`).replace("phase: only", `phase: ${name}`),
    );
    assert.deepEqual([phases[0]?.name, faults[0]?.phase], [name, name]);
  }
});

test("an empty list or string counts as omitted, but an empty number is an error", () => {
  const { description, faults } = read(
    changed("  - { pause", "#  - { pause").replace("description: A small one.", "description:"),
  );
  assert.deepEqual([description, faults], ["", []]);
  assert.match(errorOf(changed("count: 1000", "count: ")), /^p\.yaml:3:21 keys\.count: .*number/);
  assert.match(
    errorOf(changed("duration: 90s", "duration:")),
    /^p\.yaml:8:5 phases\.0\.duration: required \(a duration such as 5s\)$/,
  );
});

test("an error for a wrong value says what was expected", () => {
  for (const [from, to, expected] of [
    ["count: 1000", "count: many", '3:21 keys.count: expected a number, got "many"'],
    ["count: 1000", "count: 1.5", "3:21 keys.count: expected a whole number, got 1.5"],
    [
      "phases:",
      "phase:",
      "1:1 phases: required (a list of phases)\np.yaml:5:1 phase: unknown setting; did you mean phases?",
    ],
    ["name: small", "name:small", "1:1 expected `key: value`, with a space after the colon"],
  ] as const)
    assert.equal(errorOf(changed(from, to)), `p.yaml:${expected}`);
});

test("anchors and merge keys work, up to the maximum number of faults", () => {
  const one = "  - { pause: { member: leader }, phase: only, at: 0s, duration: 1s }\n";
  const many = Array.from({ length: 99 }, () => "  - { <<: *cut, at: 0s }\n").join("");
  const text = changed(one, `${one.replace("- {", "- &cut {")}${many}`);
  assert.equal(read(text).faults.length, 100);
  const merged = changed("phases:", "x-load: &load { open: { ratePerSecond: 10 }, mix: { put: 1 } }\nphases:").replace(
    "    open: { ratePerSecond: 10 }\n",
    "    <<: *load\n",
  );
  assert.deepEqual(read(merged), PLAN);
  assert.equal(
    errorOf(changed("open:", "<<: *load\n    open:")),
    "p.yaml:7:9 the anchor &load is not defined before this alias",
  );
  // An error in a merged map is reported where the map is used.
  const wrong = merged.replace("    mix: { put: 1 }\n", "").replace("{ put: 1 } }", "{ putt: 1 } }");
  assert.match(errorOf(wrong), /^p\.yaml:\d+:\d+ phases\.0\.mix\.putt: unknown setting/);
});

test("a duration needs a unit, and must be between 1ms and a week", () => {
  assert.equal(
    errorOf(changed("duration: 90s", "duration: 5")),
    'p.yaml:8:5 phases.0.duration: "5" is not a duration: add the unit, 5s or 5ms',
  );
  assert.match(errorOf(changed("duration: 90s", "duration: 0s")), /phases\.0\.duration: must be at least 1ms/);
  assert.match(errorOf(changed("duration: 90s", "duration: 169h")), /phases\.0\.duration: must be at most 168h/);
});

test("a stray character is reported itself, without the errors that it causes", () => {
  const errorLines = (text: string): readonly string[] => errorOf(text).split("\n");
  assert.deepEqual(errorLines(changed("    open", "\topen")), ["p.yaml:7:1 tab in indentation; YAML requires spaces"]);
  assert.deepEqual(errorLines(`\`\`\`yaml\n${TEXT}\`\`\`\n`), ["p.yaml:1:1 Markdown code fence; remove this line"]);
  assert.deepEqual(errorLines(changed("name: small", "name:\u00a0small")), [
    "p.yaml:1:6 special space character (U+00A0); replace it with a plain space",
  ]);
  assert.equal(
    errorLines(changed("    open", "\u00a0\u00a0\u00a0\u00a0open"))[0],
    "p.yaml:7:1 special space character (U+00A0); replace it with a plain space",
  );
  assert.equal(read(changed("A small one.", "A\u00a0small one.")).description, "A\u00a0small one.");
  assert.deepEqual(errorLines(`${TEXT}---\n${TEXT}`), [
    "p.yaml:14:1 expected one YAML document, but another starts here",
  ]);
  assert.deepEqual(errorLines(`${TEXT}name: other\n`), ["p.yaml:14:1 duplicate key name"]);
  assert.deepEqual(errorLines(`${TEXT}? [a, b]\n: 1\n`), ["p.yaml:14:3 a key must not be a list or a map"]);
  assert.deepEqual(errorLines("# nothing yet\n"), ["p.yaml: empty, not a plan"]);
  assert.match(errorOf(changed("mix: { put: 1 }", "<<: 7")), /Merge sources must be maps/);
});

test("any YAML either parses or throws PlanError", async () => {
  assert.match(errorOf("phases: &p [*p]"), /^p\.yaml:1:13 recursive alias of &p$/);
  assert.match(errorOf("target: &t { a: { b: *t } }"), /recursive alias of &t/);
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
  await fc.assert(
    fc.property(fc.array(fc.constantFrom(...pieces), { maxLength: 20 }), fc.nat(TEXT.length), (chosen, at) => {
      for (const text of [chosen.join(""), TEXT.slice(0, at) + chosen.join("") + TEXT.slice(at)])
        try {
          read(text);
        } catch (error) {
          if (!(error instanceof PlanError)) throw error;
        }
    }),
    { numRuns: 300 },
  );
});

test("input beyond a limit is rejected, and large input is parsed in linear time", () => {
  assert.equal(errorOf(" ".repeat(PLAN_MAX_BYTES + 1)), "p.yaml: more than 256 KiB: not a plan");
  assert.match(errorOf(`a: &a 1\nb: [${"*a, ".repeat(1001)}]`), /more than 1000 aliases/);
  const layers = Array.from({ length: 9 }, (_, i) => `a${i + 1}: &a${i + 1} [${`*a${i}, `.repeat(9)}]\n`);
  assert.match(errorOf(`a0: &a0 x\n${layers.join("")}`), /^p\.yaml: /);
  // A quadratic check for duplicate keys would take minutes on this.
  const keys = `{ ${Array.from({ length: 35_000 }, (_, i) => `a${i}`).join(",")} }`;
  for (const text of [keys, "[".repeat(5000)]) {
    const lines = errorOf(text).split("\n");
    assert.ok(lines.length <= 21, `${text.slice(0, 10)}: ${lines.length} lines`);
  }
});
