/** Tests which stalls of the host `bench http` names. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { hostLimitText } from "../../../src/harness/bench/stalls.ts";

const span = (from: number, to: number) => ({ startNs: from * 1e9, endNs: to * 1e9 });

test("a read mode is limited by the stalls in its own rounds", () => {
  const stalls = [{ ...span(1, 3.5), resource: "cpu", cause: "steal" } as const];
  const text = "Limited by the host: CPU taken by the hypervisor for 1.0 s";
  assert.equal(hostLimitText(stalls, [span(0, 2), span(6, 8)]), text);
  assert.equal(hostLimitText(stalls, [span(3.49, 6)]), null);
  assert.equal(hostLimitText(stalls, []), null);
});
