/** The checks take a shortcut when the whole history is linearizable. Tests that it does not change their results. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../src/base/prng.ts";
import { checkLinearizable } from "../../../src/harness/checks/linearizable/linearizable.ts";
import { checkSerializable } from "../../../src/harness/checks/serializable.ts";
import { Operations } from "../../../src/harness/history/operations.ts";
import fc, { runs } from "../../support/fast-check.ts";
import { simulate } from "./simulated.ts";

const SHAPE = { operations: 150, keys: 4, clients: 5, members: 1, watchers: 0, unknown: 4, writes: 30 };

test("for a fully linearizable history, the shortcut gives the same results as the full checks", () => {
  let inOrder = 0;
  fc.assert(
    fc.property(fc.nat(), fc.constantFrom(5, 50), (seed, serializable) => {
      const { operations, header } = simulate(new Prng(seed), { ...SHAPE, serializable });
      const columns = Operations.of(operations);
      const { initialRevision } = header;
      const all = checkLinearizable(columns, { initialRevision, serializableToo: true, verdictOnly: true });
      if (all.verdict !== "valid") return;
      inOrder++;
      const known = { initialRevision, isFullyLinearizable: true };
      assert.deepEqual(checkLinearizable(columns, known), checkLinearizable(columns, { initialRevision }));
      assert.deepEqual(checkSerializable(columns, known), checkSerializable(columns, { initialRevision }));
    }),
  );
  assert.ok(inOrder > runs(100) / 10, `${inOrder} were linearizable`);
});
