/** The reports of a scripted shard, for the tests of `faultline merge`. */
import type { TestContext } from "node:test";
import { fakeSuiteRunner, type ScriptedResult, suiteOf } from "../../harness/suite/fake-runner.ts";

export async function runShard(t: TestContext, name: string, fate: ScriptedResult, index: number = 1): Promise<string> {
  const fake = fakeSuiteRunner(t);
  fake.startMs = Date.now();
  const suite = await suiteOf(`name: ${name}\nbudget: 10m\nmustFail: null\nsearch: [steady]\n`);
  const undecided = { exitCode: 3, headline: "undecided", tookMs: 10_000_000 };
  await fake.run(suite, () => ({ ...undecided, ...fate }), { shard: { index, of: 2 } });
  return fake.reports;
}
