/** The choice of a "did you mean" suggestion. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { nearest } from "../../src/base/nearest.ts";

test("an insertion, a deletion, a substitution and a transposition each count as one edit, up to three", () => {
  for (const typo of ["partitions", "artition", "pertition", "aprtition", "aprtitoins", "prtitn"])
    assert.equal(nearest(typo, ["pause", "partition"]), "partition", typo);
  for (const other of ["apritxtoins", "parti", "nemesis"]) assert.equal(nearest(other, ["partition"]), null, other);
});

test("the closest candidate wins, and of equally close ones the first", () => {
  assert.equal(nearest("phase-1", ["phase-22", "phase-2", "phase-3"]), "phase-2");
  assert.equal(nearest("phase-1", ["phase-2", "phase-1", "phase-3"]), "phase-1");
});

test("at most half of a short name may be edited", () => {
  assert.equal(nearest("pt", ["put"]), "put");
  assert.equal(nearest("pt", ["get"]), null);
});
