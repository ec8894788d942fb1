/** Tests how a command's declarations become values and a repeat command. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { argument, option, repeatable, toggle } from "../../../src/commands/shared/option.ts";
import {
  ACCESS_OPTIONS,
  jsonOption,
  outOption,
  seedOption,
  timeBetween,
} from "../../../src/commands/shared/options.ts";
import { parsed } from "./parsed.ts";

process.env["FAULTLINE_PROGRAM"] = "faultline";

const OPTIONS = {
  plan: argument("[plan]", ""),
  maxAge: option("<time>", "", timeBetween(0, 1e9, "")).default("1m"),
  threshold: repeatable("<text>", ""),
  seed: seedOption(""),
  out: outOption(""),
  keep: toggle(""),
  json: jsonOption(""),
  ...ACCESS_OPTIONS,
};

async function repeatOf(text: string): Promise<string> {
  return (await parsed(OPTIONS, text.split(" "))).line.repeat();
}

test("the repeat command has the values as written and quoted, in declared order, and gives the same values", async () => {
  const args = ["--keep", "--threshold", "a < 1", "--max-age", "90s", "p.yaml", "--threshold", "b"];
  const { values, line } = await parsed(OPTIONS, args);
  assert.deepEqual(values, { plan: "p.yaml", maxAge: 90_000, threshold: ["a < 1", "b"], out: "reports", keep: true });
  assert.equal(line.repeat(), "faultline try p.yaml --max-age 90s --threshold 'a < 1' --threshold b --keep");
  assert.deepEqual((await parsed(OPTIONS, line.words(OPTIONS))).values, values);
});

test("the repeat command leaves out defaults, overridden values and outputs, but not a pinned default", async () => {
  assert.equal(await repeatOf("--out a --out reports --seed 1 --seed 2 --json"), "faultline try --seed 2");
  const { line } = await parsed({ out: OPTIONS.out.with({ isPinned: true }) }, []);
  assert.equal(line.repeat(), "faultline try --out reports");
});

test("no derived command line contains the password", async () => {
  const { values, line } = await parsed(OPTIONS, ["--user=root:se:cret", "--yes", "--keep"]);
  assert.equal(values.user, "root:se:cret");
  assert.equal(line.repeat(), "faultline try --keep --user root --yes");
  assert.deepEqual(line.words(ACCESS_OPTIONS), ["--user", "root", "--yes"]);
});

test("changes replace arguments and options, or add them", async () => {
  const { line } = await parsed(OPTIONS, ["-", "--keep"]);
  assert.equal(line.repeat({ plan: "reports/1", seed: 0 }), "faultline try reports/1 --seed 0 --keep");
});
