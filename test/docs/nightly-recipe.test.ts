/** The condition under which the manual's nightly workflow publishes its history. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { runInNewContext } from "node:vm";
import { parse } from "yaml";
import { readPage } from "./markdown.ts";

const PAGE = "docs/guide/ci.md";

/** Evaluates the condition of the step that pushes. The operators that it uses mean the same in JavaScript. */
function publishes(event: string, ref: string, repository: object = { default_branch: "trunk" }): boolean {
  const recipe = readPage(PAGE, readFileSync(PAGE, "utf8")).blocks.find(({ text }) => /^name: nightly\n/.test(text));
  const step = parse(recipe.text).jobs.suite.steps.find(({ run }) => run?.includes("git push"));
  return runInNewContext(step.if, {
    cancelled: () => false,
    format: (pattern: string, value: string) => pattern.replace("{0}", value),
    steps: { restore: { outcome: "success" } },
    github: { event_name: event, ref, event: { repository } },
  });
}

test("the nightly workflow publishes its history only from the default branch", () => {
  assert.equal(publishes("workflow_dispatch", "refs/heads/trunk"), true);
  assert.equal(publishes("workflow_dispatch", "refs/heads/experiment"), false);
  assert.equal(publishes("workflow_dispatch", "refs/tags/trunk"), false);
});

test("a scheduled run, which is always on the default branch, publishes even if its event does not name it", () => {
  assert.equal(publishes("schedule", "refs/heads/trunk", {}), true);
});
