/** The suggestion that `faultline validate` gives for each kind of typo, and its other refusals of a file. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { type Validated, validate } from "../../src/commands/validate.ts";
import { Workspace } from "../support/faultline.ts";
import { PLAN, SUITE } from "./validate-files.ts";

const place = new Workspace();
after(() => place.remove());

function file(name: string, text: string): string {
  writeFileSync(join(place.folder, name), text);
  return join(place.folder, name);
}

test("misspelt keys, values and metrics get a suggestion, at any depth of a plan or a suite", async () => {
  file("mine.yaml", PLAN);
  const typos: readonly (readonly [text: string, right: string, wrong: string, meant?: string])[] = [
    [PLAN, "phases", "phase"],
    [PLAN, "distribution", "distrbution"],
    [PLAN, "zipfian", "zipf"],
    [PLAN, "process", "proces"],
    [PLAN, "ratePerSecond", "rate"],
    [PLAN, "ratePerSecond", "rate_per_second"],
    [PLAN, "put:", "putt:", "put"],
    [PLAN, "partition", "partiton"],
    [PLAN, "isolate", "isolated"],
    [PLAN, "leader", "leeder"],
    [PLAN, "phase: steady", "phase: stedy", "steady"],
    [PLAN, "linearizable", "linearisable"],
    [PLAN, "put.steady.p99", "put.stedy.p99"],
    [`${PLAN}target: etcd\n`, "target: etcd", "target: etdc", "etcd"],
    [SUITE, "budget", "budjet"],
    [SUITE, "duration", "duraton"],
    [SUITE, "limits", "limit"],
    [SUITE, "suiteRuns", "suiteRun"],
    [SUITE, "put.steady.p99", "put.stedy.p99"],
    [SUITE, "plan: steady", "plan: stedy", "steady"],
  ];
  for (const [text, right, wrong, meant = right] of typos)
    await assert.rejects(validate(file("typo.yaml", text.replace(right, wrong)), {}), ({ message }: Error) => {
      assert.ok(message.includes(`did you mean ${meant}?`), `${wrong}: ${message}`);
      return true;
    });
});

test("a suite fails with the error of its plan, and a threshold file is checked against its plan", async () => {
  file("mine.yaml", PLAN.replace("checks", "cheks"));
  await assert.rejects(
    validate(file("night.yaml", SUITE), {}),
    /plans\.0: \S+mine\.yaml:8:1 cheks: .*did you mean checks\?/,
  );
  const against = (text: string): Promise<Validated> => validate("steady", { thresholds: file("limits.yaml", text) });
  assert.deepEqual((await against("- put.run.errors < 1%")).plans[0]?.thresholds, ["put.run.errors < 1%"]);
  await assert.rejects(against("- put.run.erors < 1%"), /did you mean put\.run\.errors\?/);
  await assert.rejects(
    against("treshold: [put.run.errors < 1%]"),
    /treshold: unknown setting; did you mean thresholds\?/,
  );
  await assert.rejects(validate(file("limits.yaml", "- put.run.errors < 1%"), {}), /thresholds need their plan/);
});

test("a plan that the target cannot run is rejected, as by run", async () => {
  await assert.rejects(
    validate("safety", { target: "endpoints=127.0.0.1:1" }),
    /cannot run against external endpoints/,
  );
});
