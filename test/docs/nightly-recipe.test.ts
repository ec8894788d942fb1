/** The conditions under which the manual's nightly workflow saves its history and publishes its dashboard. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { runInNewContext } from "node:vm";
import { parse } from "yaml";
import { readPage } from "./markdown.ts";

const PAGE = "docs/guide/ci.md";

const recipe = readPage(PAGE, readFileSync(PAGE, "utf8")).blocks.find(({ text }) => /^name: nightly\n/.test(text));
const { suite, dashboard } = parse(recipe.text).jobs;
const push = suite.steps.find(({ run }) => run?.includes("git push"));

/** Evaluates an expression of the workflow. The operators that the workflow uses mean the same in JavaScript. */
function evaluate(expression: string, context: object) {
  return runInNewContext(expression.replace(/^\$\{\{(.*)\}\}$/, "$1"), { cancelled: () => false, ...context });
}

function saves(event: string, ref: string, repository: object = { default_branch: "trunk" }): boolean {
  return evaluate(push.if, {
    format: (pattern: string, value: string) => pattern.replace("{0}", value),
    steps: { restore: { outcome: "success" } },
    github: { event_name: event, ref, event: { repository } },
  });
}

function publishes(vars: object, outcomeOfPush: string): boolean {
  const steps = { [push.id]: { outcome: outcomeOfPush } };
  const outputs = Object.entries(suite.outputs).map(([name, expression]) => [name, evaluate(expression, { steps })]);
  return evaluate(dashboard.if, { vars, needs: { [dashboard.needs]: { outputs: Object.fromEntries(outputs) } } });
}

test("the nightly workflow saves its history only from the default branch", () => {
  assert.equal(saves("workflow_dispatch", "refs/heads/trunk"), true);
  assert.equal(saves("workflow_dispatch", "refs/heads/experiment"), false);
  assert.equal(saves("workflow_dispatch", "refs/tags/trunk"), false);
});

test("a scheduled run, which is always on the default branch, saves even if its event does not name the branch", () => {
  assert.equal(saves("schedule", "refs/heads/trunk", {}), true);
});

test("the dashboard is published only on request, and only after the history has been saved", () => {
  assert.equal(publishes({ PUBLISH_DASHBOARD: "true" }, "success"), true);
  assert.equal(publishes({}, "success"), false);
  for (const outcome of ["skipped", "failure"]) assert.equal(publishes({ PUBLISH_DASHBOARD: "true" }, outcome), false);
});

test("the saved branch is deployed to Pages even after a failed suite, by a job that cannot fail the workflow", () => {
  // Unless a condition calls a status function, GitHub skips the job when the job that it needs has failed.
  assert.match(dashboard.if, /!cancelled\(\)/);
  assert.equal(dashboard["continue-on-error"], true);
  assert.deepEqual(dashboard.permissions, { contents: "read", pages: "write", "id-token": "write" });
  assert.deepEqual(
    dashboard.steps.map(({ uses }) => uses.split("@")[0]),
    ["actions/checkout", "actions/upload-pages-artifact", "actions/deploy-pages"],
  );
  assert.ok(push.run.includes(`:refs/heads/${dashboard.steps[0].with.ref}"`));
});
