/** Configuration files that would take unbounded time or memory to read. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { parseConfigFile } from "../../../src/etcd/config/file.ts";

test("alias bombs, cycles and deep nesting are refused at a limit", () => {
  const levels = Array.from({ length: 7 }, (_, i) => `a${i + 1}: &a${i + 1} [${`*a${i},`.repeat(20)}]`);
  const cases: readonly (readonly [string, RegExp])[] = [
    [`a0: &a0 x\n${levels.join("\n")}`, /more than 100 aliases/],
    [`a: &a ${"x".repeat(100_000)}\nname: [${"*a,".repeat(50)}]`, /too large with its aliases expanded/],
    ["name: &a [*a]", /nested more than 16 levels/],
    ["cors: *", /at line 1/],
    ["cors: *.example.test", /alias without an anchor: quote the value/],
    ["name: {{ name }}", /template placeholder/],
    ...["[", "{", "- ", "? "].map((opening) => [opening.repeat(100_000), /nested more than 16 levels/] as const),
  ];
  for (const [file, message] of cases) {
    const result = parseConfigFile(file, "f");
    assert.match(result.kind === "error" ? result.message : result.kind, message);
  }
});
