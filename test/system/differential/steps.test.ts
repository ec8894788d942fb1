/** The generator and the shrinker of `npm run test:differential`, which is a step of .ci/run. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../src/base/prng.ts";
import { slowTest } from "../../support/effort.ts";
import { Generator, type Kind, WEIGHTS } from "./generate.ts";
import { shrink } from "./shrink.ts";
import { formatStep, near, resolve, type Step } from "./step.ts";

const SEED = 20_261_123;
const KINDS = Object.keys(WEIGHTS) as readonly Kind[];

slowTest("the same seed generates the same sequence, with requests of every kind", () => {
  const make = (): readonly Step[] => new Generator(new Prng(SEED), KINDS).sequence(20_000);
  const steps = make();
  assert.deepEqual(make().map(formatStep), steps.map(formatStep));
  assert.deepEqual(new Set(steps.map(({ kind }) => kind)), new Set(KINDS));
});

test("relative revisions resolve to absolute ones at any depth of a request", () => {
  const request = { revision: near(-3), compare: [{ targetUnion: { kind: "modRevision", value: near(1) } }], limit: 7 };
  const resolved = { revision: 7, compare: [{ targetUnion: { kind: "modRevision", value: 11 } }], limit: 7 };
  assert.deepEqual(resolve(request, 10), resolved);
});

test("a sequence shrinks to the steps and fields that matter", async () => {
  const steps = new Generator(new Prng(SEED), KINDS).sequence(200);
  const isPut = (step: Step): boolean => step.kind === "put" && step.request.prevKv;
  const end = steps.findLastIndex(({ kind }) => kind === "txn") + 1;
  const reproduces = async (candidate: readonly Step[]): Promise<boolean> =>
    candidate.at(-1)?.kind === "txn" && candidate.filter(isPut).length >= 2;
  const shortest = await shrink(steps.slice(0, end), reproduces, 2_000);
  assert.deepEqual(shortest.map(formatStep), ["put {prevKv: true}", "put {prevKv: true}", "txn {}"]);
});
