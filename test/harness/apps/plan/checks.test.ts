/** The keys of an application that its checks use. */
import { deepEqual, throws } from "node:assert/strict";
import { test } from "node:test";
import type { Plan } from "../../../../src/harness/model/plan.ts";
import { parsePlan } from "../../../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";

function parse(keys: string, rest = ""): Plan {
  const text = `name: a\napps: [{ name: w, command: [w], ${keys} }]\nphases: [{ name: p, duration: 1s }]\n${rest}`;
  return parsePlan(text, "a.yaml", () => 1, BUILT_IN);
}

test("each key turns on its check, and `leads` the failover metric", () => {
  deepEqual(parse("count: 1").checks, ["app-exits"]);
  deepEqual(parse("leads: { from: a }", "thresholds: [w.run.failover < 5s]").checks, [
    "app-exclusion",
    "app-failover",
    "app-exits",
  ]);
  deepEqual(parse("view: { prefix: k, put: { event: put } }, verify: [v]").checks, [
    "app-view",
    "app-exits",
    "app-verify",
  ]);
});

test("a pattern or a fault that could never work is refused", () => {
  for (const [keys, rest, error] of [
    ["leads: { from: '(' }", "", /leads\.from: Invalid regular expression/],
    ["leads: { from: { msg: '(' } }", "", /leads\.from\.msg: Invalid regular expression/],
    ["leads: { from: a, token: t }", "", /leads\.token: `from` has no group/],
    ["leads: { from: a, lock: name }", "", /leads\.lock: `from` has no group/],
    ["view: { prefix: k, put: a }", "", /view\.put: requires a group/],
    ["view: { prefix: k }", "", /view: requires `put` or `snapshot`/],
    ["view: { prefix: k, snapshot: a, writes: { key: k } }", "", /writes\.key: requires \{n\}/],
    ["view: { prefix: k, snapshot: a, writes: { key: 'x{n}' } }", "", /writes\.key: must start with/],
    ["view: { prefix: k, put: { a: b }, writes: { key: 'k{n}', deletes: true } }", "", /deletes: requires `view/],
    ["probe: { command: [p] }", "", /probe: requires `leads` or `view`/],
    ["ready: { within: 1s }", "", /ready: requires exactly one/],
    ["verify: { command: [v], within: soon }", "", /verify\.within: /],
    ["verify: { each: true }", "", /verify\.command: required/],
    ["files: [/lib]", "", /must be relative/],
    ["count: 1", "checks: [app-view]", /requires an application with `view`/],
    ["count: 1", "faults: [{ kill: { app: w, member: holder }, phase: p }]", /`holder` requires `leads`/],
  ] as const)
    throws(() => parse(keys, rest), error);
});
