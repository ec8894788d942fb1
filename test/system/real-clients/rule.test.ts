/** Tests the rule that compares faultline's count of failed calls with a client's own. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type Cell, type Finding, findingOf, isTrue } from "./rule.ts";

const UNHARMED: Cell = {
  planned: 400,
  calls: 400,
  failures: 0,
  retries: 0,
  errors: 0,
  areErrorsDecided: true,
  isOutageDecided: true,
};

function expect(cell: Partial<Cell>, finding: Finding, isAccepted: boolean): void {
  assert.equal(findingOf({ ...UNHARMED, ...cell }), finding, JSON.stringify(cell));
  assert.equal(isTrue(finding), isAccepted, finding);
}

test("the counts agree if they differ by at most a tenth of the client's", () => {
  expect({}, "agrees", true);
  for (const errors of [90, 100, 110]) expect({ failures: 100, errors }, "agrees", true);
  expect({ failures: 100, errors: 89 }, "too-few", false);
  expect({ failures: 100, errors: 111 }, "too-many", false);
  expect({ failures: 1, errors: 0 }, "too-few", false);
  expect({ failures: 0, errors: 1 }, "too-many", false);
});

test("retries explain as many further errors, and no missing one", () => {
  expect({ retries: 30, errors: 30 }, "retries", true);
  expect({ retries: 30, errors: 31 }, "too-many", false);
  expect({ failures: 100, retries: 30, errors: 140 }, "retries", true);
  expect({ failures: 100, retries: 30, errors: 141 }, "too-many", false);
  expect({ failures: 100, retries: 30, errors: 89 }, "too-few", false);
});

test("a wrong count is accepted only if no threshold on the errors can be met", () => {
  expect({ failures: 100, areErrorsDecided: false }, "undecided", true);
  expect({ failures: 100, isOutageDecided: false }, "too-few", false);
});

test("a client without failed calls must get a decided result while its rate holds", () => {
  expect({ areErrorsDecided: false }, "needlessly-undecided", false);
  expect({ isOutageDecided: false }, "needlessly-undecided", false);
  expect({ calls: 360, retries: 50, areErrorsDecided: false }, "needlessly-undecided", false);
  expect({ calls: 359, areErrorsDecided: false }, "undecided", true);
});

test("a client that logged no call proves nothing", () => {
  expect({ calls: 0 }, "idle", false);
  expect({ calls: 0, areErrorsDecided: false }, "idle", false);
});
