/** The capacity report of a benchmark that has measured nothing. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { simulate } from "../simulated.ts";
import { capacityPage, withoutScripts } from "./pages.ts";

test("a benchmark without a completed step still has a report", async () => {
  const result = await simulate((_, { context }) => {
    context.interruption.by = "SIGTERM";
    return { p99Ms: 1 };
  });
  const page = withoutScripts(await capacityPage(result));
  assert.match(page, /<h1>Interrupted by SIGTERM.*No step was completed/s);
  assert.doesNotMatch(page, /NaN|undefined|Infinity/);
});
