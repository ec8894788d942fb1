/** The linearizability search, on recorded Jepsen and Porcupine histories that are kept beside the repository. */
import { equal, match } from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import { resolve } from "node:path";
import { test } from "node:test";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { checkPath } from "../../../src/harness/run/check-path.ts";

const recorded = (path: string): string => resolve("../shared/data", path);
const skip = !existsSync(recorded(".")) && "recorded histories are absent: no ../shared/data beside the repository";

test("50 histories that Jepsen recorded against etcd get their known verdicts", { skip }, async () => {
  const lines = readFileSync(recorded("jepsen-etcd/verdicts.tsv"), "utf8").trim().split("\n");
  equal(lines.length, 50);
  for (const line of lines) {
    const [file, expected] = line.split("\t");
    const { verdict } = await checkPath(recorded(`jepsen-etcd/${file}`), BUILT_IN, false);
    equal(verdict, expected === "Ok" ? "valid" : "invalid", file);
  }
});

test("4 histories of a store with append get their known verdicts, key by key", { skip }, async () => {
  for (const name of ["c01-ok", "c01-bad", "c10-ok", "c10-bad"]) {
    const { verdict, checks } = await checkPath(recorded(`kv-histories/${name}.txt`), BUILT_IN, false);
    equal((checks[0]?.judged ?? 0) > 30, true, "the file was parsed");
    equal(verdict, name.endsWith("ok") ? "valid" : "invalid", name);
    match(checks[0]?.summary ?? "", /\(key-value model\)\. [^.]+\.$/, "every key was decided");
  }
});
