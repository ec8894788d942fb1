/** Tests the limit beyond which `packet-loss` warns. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { congestionWarning, cubicBytesPerSecond } from "../../../../src/harness/faults/network/cubic.ts";

test("CUBIC carries what Linux did at 2 % and 40 ms, and more than Reno on a long link with little loss", () => {
  assert.ok(Math.abs(cubicBytesPerSecond(2, 40) / 300_000 - 1) < 0.1);
  const windowSegments = (cubicBytesPerSecond(0.01, 100) * 0.1) / 1448;
  assert.equal(Math.round(windowSegments), 187);
});

test("the warning starts above the limit, and names the link that is furthest above its own", () => {
  const near = { from: "n1", to: "n2", rttMs: 0, peakBytesPerSecond: 5e6 };
  const far = { from: "n1", to: "n3", rttMs: 40, peakBytesPerSecond: cubicBytesPerSecond(2, 40) };
  assert.equal(congestionWarning(2, []), null);
  assert.equal(congestionWarning(2, [near, far]), null);
  const exceeded = { ...far, peakBytesPerSecond: 320_000 };
  assert.match(congestionWarning(2, [near, exceeded]) ?? "", /n1 to n3 sent up to 320 KB\/s.* about 314 KB\/s/);
});
