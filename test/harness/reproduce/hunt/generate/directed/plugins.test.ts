/** Directed plans for the activities and states that a plugin declares. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { z } from "zod";
import { PluginError } from "../../../../../../src/harness/plugins/error.ts";
import { withPlugin } from "../../../../../../src/harness/plugins/plugin.ts";
import { BUILT_IN } from "../../../../../../src/harness/registry.ts";
import { activitiesOf } from "../../../../../../src/harness/reproduce/hunt/generate/directed/activities.ts";
import { pairKey, possiblePairs } from "../../../../../../src/harness/reproduce/hunt/generate/directed/pairs.ts";
import type { SearchSpace } from "../../../../../../src/harness/reproduce/hunt/generate/search-space.ts";
import { searchSpaceFor } from "../search-spaces.ts";
import { kindsIn, planOf } from "./spaces.ts";

test("a plugin's activity and state are crashed and paired like the others", () => {
  const faultWith = (name: string, activities: unknown) => ({
    name,
    description: name,
    settings: z.strictObject({}),
    inject: () => Promise.reject(new Error("nothing runs here")),
    ranges: { activities },
  });
  const spaceWith = (...faults: readonly object[]): SearchSpace =>
    searchSpaceFor("ts", { registry: withPlugin(BUILT_IN, { faults }, "plugin") });
  const space = spaceWith(
    faultWith("rotate", [{ name: "key rotation" }]),
    faultWith("heat", [{ name: "hot", isState: true }]),
  );
  assert.deepEqual(kindsIn(planOf(space, { kind: "crash", activity: "key rotation" }), "again"), ["rotate"]);
  const pair = { first: "hot", second: "key rotation" };
  assert.ok(possiblePairs(space).map(pairKey).includes(pairKey(pair)));
  assert.deepEqual(kindsIn(planOf(space, { kind: "pair", ...pair }), "steady").slice(0, 2), ["heat", "rotate"]);
  assert.throws(() => spaceWith(faultWith("odd", "rotation")), /activities must be a list/);
  assert.throws(() => spaceWith(faultWith("odd", [{ name: "a", shownBy: "b" }])), /shownBy .* must be one of/);
  assert.throws(() => spaceWith(faultWith("odd", [{ name: "a", until: "b" }])), /until .* must be one of/);
  assert.throws(() => spaceWith({ ...faultWith("odd", []), ranges: { hold: {} } }), /hold must have a function/);
  const broken = faultWith("broken", [{ name: "breaking", settings: () => assert.fail("broken") }]);
  assert.throws(() => activitiesOf(spaceWith(broken)), PluginError);
});
