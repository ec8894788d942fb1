/** Prose and tables in a narrow terminal. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { blockLines, hanging } from "../../../src/commands/shared/layout.ts";

test("prose breaks at words, but not before a unit, and code never breaks", () => {
  const text = "the outage took 1.25 s of 30 seconds";
  assert.deepEqual(hanging("> ", text, 22), ["> the outage took", "  1.25 s of 30 seconds"]);
  assert.deepEqual(hanging("> ", { text, style: "code" }, 22), [`> ${text}`]);
  assert.deepEqual(blockLines(text, Number.POSITIVE_INFINITY), [text]);
});

test("a table fits every width with all its numbers whole", () => {
  const numbers = ["1,234,567/s", "~12.5 ms", "+9.2 to +10.7 %", "717 KB", "43.8 %", "1.00 s"];
  const table = {
    columns: ["name", ...numbers.map((_, i) => `column ${i}`), { title: "remark", kind: "text" } as const],
    rows: [["a row with quite a long name", ...numbers, "and a remark that is much longer than that name"]],
  };
  for (let width = 42; width < 180; width++) {
    const lines = blockLines(table, width);
    const text = lines.join("\n");
    assert.ok(Math.max(...lines.map((line) => line.length)) <= width, text);
    for (const number of numbers) assert.equal(text.split(number).length, 2, text);
  }
});
