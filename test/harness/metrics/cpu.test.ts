/** CPU accounting across member restarts and membership changes. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type CpuReading, cpuIn } from "../../../src/harness/metrics/cpu.ts";

test("the members' CPU time is unknown for a span in which one restarted, joined or left", () => {
  const used = (before: CpuReading["members"], after: CpuReading["members"], starts: number) => {
    const first = { atNs: 0, members: before, starts: 0, clientMicros: 0 };
    return cpuIn([{ startNs: 0, endNs: 1 }], [first, { ...first, atNs: 1, members: after, starts }])?.serverMicros;
  };
  assert.equal(used({ n1: 1 }, { n1: 3 }, 0), 2e6);
  assert.equal(used({ n1: 1 }, { n1: 3 }, 1), null);
  assert.equal(used({ n1: 1, n2: 1 }, { n1: 3 }, 0), null);
  assert.equal(used({ n1: 1 }, { n1: 3, n2: 1 }, 0), null);
});
