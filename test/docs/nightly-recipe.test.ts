/** The conditions under which the manual's nightly workflow saves its history and publishes its dashboard. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { runInNewContext } from "node:vm";
import { parse } from "yaml";
import { evaluateExpression as evaluate, readRecipe } from "./recipes.ts";

const { suite, dashboard } = parse(readRecipe("nightly.yml")).jobs;
const push = suite.steps.find(({ run }) => run?.includes("git push"));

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
    ["actions/checkout", "actions/upload-pages-artifact", "actions/github-script"],
  );
  assert.ok(push.run.includes(`:refs/heads/${dashboard.steps[0].with.ref}"`));
});

/**
 * Runs the job's script against a Pages API that reports `statuses` in turn, or fails with them. "cancel" stands for
 * the request to cancel. Resolves with what the script has deployed.
 */
async function deploy(historyCommit: string, statuses: (string | Error)[]) {
  const [checkout, upload, { env, with: inputs }] = dashboard.steps;
  const steps = {
    [checkout.id]: { outputs: { commit: historyCommit } },
    [upload.id]: { outputs: { artifact_id: "7" } },
  };
  const variables = Object.entries(env).map(([name, expression]) => [name, evaluate(expression, { steps })]);
  const deployed = {};
  const request = async (route: string, body: object) => {
    if (route === "POST /repos/us/store/pages/deployments/d1/cancel") return assert.equal(statuses.shift(), "cancel");
    if (route === "GET /repos/us/store/pages/deployments/d1") {
      const status = statuses.shift() ?? assert.fail();
      return status instanceof Error ? Promise.reject(status) : { data: { status } };
    }
    assert.equal(route, "POST /repos/us/store/pages/deployments");
    Object.assign(deployed, body);
    return { data: { id: "d1", page_url: "the site" } };
  };
  await runInNewContext(`(async () => {${inputs.script}})()`, {
    github: { request },
    context: { repo: { owner: "us", repo: "store" } },
    core: {
      getIDToken: async () => "token",
      setOutput: (name, value) => Object.assign(deployed, { [name]: value }),
      warning: () => undefined,
    },
    process: { env: Object.fromEntries(variables) },
    setTimeout: (action) => action(),
  });
  assert.deepEqual(statuses, []);
  return deployed;
}

test("each night is deployed under its history's commit, because Pages may not serve one commit twice", async () => {
  assert.deepEqual(await deploy("tonight", ["deployment_queued", "deployment_attempt_error", "succeed"]), {
    artifact_id: 7,
    pages_build_version: "tonight",
    oidc_token: "token",
    page_url: "the site",
  });
  for (const status of ["deployment_failed", "deployment_content_failed", "deployment_cancelled", "deployment_lost"])
    await assert.rejects(deploy("tonight", [status]), new RegExp(status));
});

test("a deployment outlasts a failed poll, and is cancelled before the job's timeout if it is stuck", async () => {
  await deploy("tonight", [new Error("Not Found"), "succeed"]);
  const stuck = [...Array(120).fill("deployment_queued"), "cancel"];
  await assert.rejects(deploy("tonight", stuck), /has not finished in 10 minutes/);
  assert.deepEqual(stuck, []);
  assert.ok(dashboard["timeout-minutes"] > 10);
});
