/**
 * Recorded and generated histories get the same verdict whole and in tiny epochs.
 * `npm run program -- harness/checks/epochs` tries more.
 */
import { deepEqual, equal, ok } from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { type Carry, checkEpoch } from "../../../../src/harness/checks/epochs/step.ts";
import type { CheckResult } from "../../../../src/harness/model/verdict.ts";
import { GENERATED, storedCase } from "./cases.ts";
import { asStored, type Case, type Compared, compare, describe, MODEL_OPTIONS } from "./equivalence.ts";
import { streamOf } from "./stream.ts";

const FOLDER = "test/harness/checks/recorded";
const RECORDED: Readonly<Record<string, Pick<Case, "options">>> = JSON.parse(
  readFileSync(join(FOLDER, "verdicts.json"), "utf8"),
);
/** These take as long as all others together, so only `.ci/nightly` checks them in epochs. */
const LONG = ["etcd-14685", "etcd-15271", "etcd-20221"];
const SEEDS = { histories: 20, mutations: 10, sessions: 20, calls: 4, watched: 4, unwatched: 6 };

/** A history that passes has each response counted once, too. */
function assertSame(name: string, compared: Compared): void {
  equal(compared.inEpochs, compared.whole, `${name}\n${describe(compared)}`);
  const counts = (results: readonly CheckResult[]): unknown => results.map(({ judged }) => judged);
  if (compared.whole === "valid") deepEqual(counts(compared.lastResults), counts(compared.wholeResults), name);
}

test("recorded histories get the same verdict in epochs", async () => {
  const uncut: string[] = [];
  for (const [name, recorded] of Object.entries(RECORDED).filter(([each]) => !LONG.includes(each))) {
    const options = { hasUnrecordedCompactions: true, ...recorded.options };
    const compared = compare({ ...(await storedCase(join(FOLDER, name), 6)), options });
    assertSame(name, compared);
    if (compared.cuts === 0) uncut.push(name);
  }
  deepEqual(uncut, []);
});

for (const [family, seeds] of Object.entries(SEEDS))
  test(`generated histories get the same verdict in epochs: ${family}`, () => {
    const all = Array.from({ length: seeds }, (_, at) => compare(GENERATED[family]!(at + 1)));
    for (const [at, compared] of all.entries()) assertSame(`seed ${at + 1}`, compared);
    ok(all.filter(({ cuts }) => cuts > 0).length > seeds / 4);
    ok(all.some(({ whole, cuts }) => whole === "invalid" && cuts > 0));
  });

test("a false future revision is found although no linearizable request follows it in its epoch", () => {
  const compared = compare(GENERATED["sessions"]!(105));
  deepEqual([compared.whole, compared.inEpochs], ["invalid", "invalid"]);
});

for (const isWatched of [true, false])
  test(`the carry stays flat and the archive unread ${isWatched ? "with" : "without"} a watcher`, () => {
    const archive = {
      read: (): never => {
        throw new Error("the archive was read");
      },
    };
    const sizes: number[] = [];
    let archived = 0;
    let carry: Carry | null = null;
    for (const segment of streamOf({ operations: 18_000, ratePerSecond: 20, keys: 10, isWatched })) {
      const result = checkEpoch(carry, segment, { ...MODEL_OPTIONS, checks: ["linearizable"], archive });
      equal(result.checks[0]?.verdict, "valid");
      carry = result.carry;
      archived += result.archived.length;
      sizes.push(asStored({ ...carry, checks: {} }).bytes);
    }
    ok(archived > 20);
    // A burst that no watch saw stays in the carry for an epoch or two.
    ok(Math.min(...sizes.slice(-5)) < 1.25 * Math.min(...sizes.slice(5, 10)), sizes.join(" "));
  });
