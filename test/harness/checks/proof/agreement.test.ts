/** The checks agree with brute force on a fixed subset of the cases of `npm run program -- harness/checks/proof`. */

import { equal, ok } from "node:assert/strict";
import { test } from "node:test";
import { runs } from "../../../support/effort.ts";
import { sized } from "../../../support/nightly.ts";
import type { Family } from "./cases.ts";
import { compareCases, explain } from "./compare.ts";

function assertAgreement(family: Family, count: number): void {
  const { legal, violations, disagreements } = compareCases(family, 1, count);
  const [first] = disagreements;
  equal(disagreements.length, 0, first && `${disagreements.length} disagreements. The first: ${explain(first)}`);
  ok(legal > 0 && violations > count / 4, `${legal} legal cases and ${violations} violations`);
}

test("the checks report a violation in a random history exactly if brute force does", () => {
  assertAgreement("histories", runs(sized({ usual: 500, nightly: 1500 })));
});

test("a compaction excuses only what it can have removed", () => {
  for (const seed of [5353, 60881, 71559, 76812, 95460, 96954, 98672, 926713730])
    equal(compareCases("histories", seed, 1).disagreements.length, 0, `seed ${seed}`);
});

test("the checks find every change of one field that is a violation, and report no other", () => {
  assertAgreement("mutations", runs(sized({ usual: 400, nightly: 1000 })));
});

test("the checks accept a cancellation or a lagging member's error exactly if brute force does", () => {
  assertAgreement("sessions", runs(sized({ usual: 500, nightly: 1500 })));
});
