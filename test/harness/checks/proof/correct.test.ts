/**
 * The checks report no violation in a fixed subset of the correct histories of
 * `npm run program -- harness/checks/proof`.
 */

import { deepEqual, equal, ok } from "node:assert/strict";
import { test } from "node:test";
import { validateTxn } from "../../../../src/etcd/apply/validate.ts";
import { txnRequest } from "../../../../src/harness/load/call-messages.ts";
import { runs } from "../../../support/effort.ts";
import { isLegal } from "./brute-force.ts";
import { type Campaign, caseOf, checkCorrect, isMostlyDecided, LONG_SIZE } from "./correct.ts";
import { type Generated, perform } from "./generate.ts";
import { MODES } from "./modes.ts";
import { isRequest } from "./records.ts";
import type { Feature } from "./shape.ts";
import { shrinkScript } from "./shrink.ts";

const OUTSIDE: readonly Feature[] = ["used-store", "old-keys", "other-clients", "others-in-range"];
const UNUSUAL: readonly Feature[] = [...OUTSIDE, "put-then-delete", "wide-rewrites"];
const UNFILTERED_WATCHES: readonly Feature[] = ["complete-watches", "late-watches", "interrupted-watches"];
/** What brute force has no model of. */
const BEYOND_BRUTE_FORCE: readonly Feature[] = [...OUTSIDE, "expiries", "regrants", "renewals", "bare-events"];

/** Brute force does not know the field `replaced` of a rewrite's response. */
function isAccepted({ records }: Generated): boolean {
  return isLegal(JSON.parse(JSON.stringify(records, (name, value) => (name === "replaced" ? undefined : value))));
}

function assertNoViolation(campaign: Campaign, firstSeed: number, count: number): void {
  const counts = checkCorrect(campaign, firstSeed, count);
  const { mode, size, with: wanted, without, steps } = campaign;
  const options = Object.entries({ modes: mode, size: size?.join("-"), with: wanted, without, steps, seed: firstSeed })
    .flatMap(([name, value]) => (`${value ?? ""}` === "" ? [] : `--${name} ${value}`))
    .join(" ");
  const again = `run it again: npm run program -- harness/checks/proof --correct ${count} ${options}`;
  equal(
    counts.violations.size,
    0,
    `false violations, with their seeds: ${JSON.stringify([...counts.violations])}; ${again}`,
  );
  ok(isMostlyDecided(counts), `too many are undecided: ${JSON.stringify([...counts.undecided])}; ${again}`);
}

for (const mode of MODES) {
  const [short, long] = mode === "whole" ? [1000, 20] : mode.endsWith("epochs") ? [100, 3] : [300, 6];
  test(`correct histories are decided, without a violation, in the mode ${mode}`, () => {
    assertNoViolation({ mode, size: [3, 40] }, 1, runs(short));
    assertNoViolation({ mode, size: LONG_SIZE }, 1, Math.ceil(runs(10 * long) / 10));
  });
}

/** Cases that are too rare for the seeds above. A change to the generator's draws needs new seeds here. */
const RARE_CASES: Record<string, [Omit<Campaign, "mode">, number[]]> = {
  "a lost put on a dead lease could have created the key": [
    { size: [10, 50], with: ["leases", "expiries"], without: [...UNUSUAL, "regrants"] },
    [985],
  ],
  "a rewrite and a put with ignoreValue have the same value": [
    {
      size: [6, 20],
      with: ["equal-values", "rewrites", "ignore-value", "calls"],
      without: [...UNUSUAL, ...UNFILTERED_WATCHES, "filtered-watches"],
    },
    [2871, 2874],
  ],
  "a watch delivers the delete of a key that some request rewrites, but not the put before it": [
    {
      size: [30, 80],
      with: ["rewrites", "filtered-watches", "timeouts", "write-timeouts"],
      without: [
        ...UNUSUAL,
        ...UNFILTERED_WATCHES,
        "leases",
        "equal-values",
        "empty-values",
        "ignore-value",
        "repertoire",
      ],
    },
    [1527, 2781, 3059],
  ],
};

/** Rare cases in which one epoch could release a guess, or lack a record that a later one has. */
const IN_EPOCHS: Campaign = {
  mode: "epochs",
  without: ["used-store", "old-keys", "others-in-range"],
  with: ["timeouts", "write-timeouts", "equal-values"],
  size: [10, 50],
};
const RARE_CASES_IN_EPOCHS: Record<string, [Partial<Campaign>, number[]]> = {
  "a gap may have a put that its own request deletes": [{}, [400102, 407417]],
  "an archived write has the same value on another lease": [{ mode: "kubernetes-epochs" }, [400332, 407257]],
  "two writes make the same changes in another order": [
    { size: [10, 60], with: ["timeouts", "write-timeouts"], steps: 0 },
    [606511],
  ],
  "the earlier grants of a lease id are archived": [
    { size: [15, 60], with: [...IN_EPOCHS.with!, "leases", "expiries", "regrants", "compactions"] },
    [906427],
  ],
  "a grant is in flight at the end of a segment": [
    { size: [3, 30], with: [], without: ["old-leases", "old-revisions"] },
    [21, 3576, 4325],
  ],
};

for (const [name, [campaign, seeds]] of Object.entries(RARE_CASES_IN_EPOCHS))
  test(`a correct history has no violation in epochs if ${name}`, () => {
    for (const seed of seeds) assertNoViolation({ ...IN_EPOCHS, ...campaign }, seed, 1);
  });

for (const [name, [campaign, seeds]] of Object.entries(RARE_CASES))
  test(`a correct history has no violation if ${name}`, () => {
    for (const seed of seeds) assertNoViolation({ mode: "whole", ...campaign }, seed, 1);
  });

test("brute force accepts the generated histories, and etcd's validation their transactions", () => {
  const campaign = { mode: "whole", size: [2, 7], without: [...BEYOND_BRUTE_FORCE, "final-reads"] } as const;
  for (let seed = 1; seed <= runs(500); seed++) {
    ok(isAccepted(perform(caseOf(campaign, seed).script)), `seed ${seed}`);
    for (const call of perform(caseOf({ mode: "whole", size: [20, 20] }, seed).script).calls.values())
      if (call.kind === "txn") equal(validateTxn(txnRequest(call)), null, `seed ${seed}: ${JSON.stringify(call)}`);
  }
});

test("the generated histories have every kind of record and of error", () => {
  const histories = Array.from({ length: 200 }, (_, seed) =>
    perform(caseOf({ mode: "whole", size: [40, 40] }, seed).script),
  );
  const text = JSON.stringify(histories);
  const wanted = [
    ...["ignoreValue", "ignoreLease", "anew", "replaced", "fromNow", "compactRevision", "refused", "keepalive", "keys"],
    ...["lease already exists", "lease not found", "key not found", "has been compacted", "future revision"],
    ...['"exclusive":false', '"initialRevision":5', '"run":"proof"', '"kinds":"deletes"', '"responses":[{"kind":"txn"'],
  ];
  deepEqual(
    wanted.filter((part) => !text.includes(part)),
    [],
  );
});

test("a shrunk history keeps its property, and is still correct", () => {
  const hasThirdVersion = ({ records }: Generated): boolean => JSON.stringify(records).includes('"version":3');
  const { script } = caseOf({ mode: "whole", size: [100, 100], without: BEYOND_BRUTE_FORCE }, 1);
  const shrunk = perform(shrinkScript(script, hasThirdVersion));
  ok(hasThirdVersion(shrunk) && isAccepted(shrunk));
  ok(shrunk.records.filter(isRequest).length <= 5, JSON.stringify(shrunk.records));
});
