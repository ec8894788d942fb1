/** What other programs read of a night, with texts from a store that mean harm there. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { nightResult } from "../../../../src/commands/suite/text.ts";
import { annotationsOf } from "../../../../src/harness/report/github.ts";
import { junitOf } from "../../../../src/harness/report/junit.ts";
import { markdownOf } from "../../../../src/harness/report/markdown.ts";
import { type Fate, nights, suiteOf } from "./puppet.ts";

const SUITE = `name: own
budget: 10m
mustFail: null
targets: [ts, etcd]
plans: [steady, short]
known: [{ target: etcd, plan: steady, check: linearizable }]
`;
const HARM = "gone: </failure> 50% | <b>\n::error::x";
const FATES: Readonly<Record<string, Fate>> = {
  "steady on etcd": { exitCode: 2, headline: "known harm", broken: ["linearizable"], tookMs: 1500 },
  "short on ts": { exitCode: 2, headline: HARM, broken: ["watch"] },
  "short on etcd": { exitCode: 3, headline: "undecided" },
};

test("what failed is a failure, what decided nothing an error, and what is known neither", async (t) => {
  const place = nights(t);
  const night = await place.night(await suiteOf(SUITE), (run) => FATES[run] ?? {});
  const { name, outcome, headline, text } = nightResult(night, place.reports);
  assert.match(text, /^FAIL {2}own, [^:]+: short on ts: gone: /);

  const xml = junitOf(name, outcome);
  assert.match(xml, /tests="4" failures="1" errors="1" skipped="1"/);
  assert.match(xml, /name="steady on ts" time="0\.001"><\/testcase>/);
  assert.match(xml, /name="steady on etcd" time="1\.500"><skipped message="steady on etcd: known harm \(known\)">/);
  assert.ok(xml.includes('<failure message="short on ts: gone: &lt;/failure&gt; 50% | &lt;b&gt;'), xml);

  assert.deepEqual(
    annotationsOf(outcome).map((line) => line.replace(/ --seed \d+$/, "")),
    [
      "::error title=faultline short on ts::short on ts: gone: </failure> 50%25 | <b>%0A::error::x%0Arepeat: faultline run short --target ts",
      "::error title=faultline short on etcd::short on etcd: undecided%0Arepeat: faultline run short --target etcd",
      "::warning title=faultline steady on etcd::steady on etcd: known harm (known)%0Arepeat: faultline run steady --target etcd",
    ],
  );

  const markdown = markdownOf(headline, outcome);
  assert.match(markdown, /^### ❌ FAIL: short on ts: gone: /);
  assert.ok(!markdown.split("\n").some((line) => line.startsWith("::")), markdown);
});
