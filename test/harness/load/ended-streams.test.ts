/** Watch streams that stay open after the load add nothing to its account. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { WatchStreams } from "../../../src/harness/load/account/watch-streams.ts";
import { ManualClock } from "../../support/manual-clock.ts";

test("neither seconds nor breaks count after the end", () => {
  const clock = new ManualClock();
  const outcomes: string[] = [];
  const streams = new WatchStreams(clock, ({ outcome }) => outcomes.push(outcome));
  streams.opened("n1");
  clock.advance(1000);
  streams.end();
  streams.opened("n2");
  streams.broke("n1", "internal: broken");
  clock.advance(5000);
  assert.deepEqual(outcomes, ["ok"]);
});
