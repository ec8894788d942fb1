/** Prose and tables in a narrow terminal. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { cutToWidth } from "../../../src/base/columns.ts";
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

test("tables, facts and prose count a wide character as two columns, and a combining accent as none", () => {
  const table = {
    columns: ["phase", "p99"],
    rows: [
      ["定常負荷", "5 µs"],
      ["cafe\u0301", "12 ms"],
    ],
  };
  assert.deepEqual(blockLines(table, 80), ["phase       p99", "定常負荷   5 µs", "cafe\u0301      12 ms"]);
  const facts = [
    ["定常負荷試験", "a"],
    ["steady", "b"],
  ] as const;
  assert.deepEqual(blockLines({ facts }, 80), ["  定常負荷試験  a", "  steady        b"]);
  assert.deepEqual(hanging("段 ", "定常負荷 定常負荷 定常負荷", 23), ["段 定常負荷 定常負荷", "   定常負荷"]);
});

test("a status line is cut at a whole character, within its columns", () => {
  assert.deepEqual(
    [3, 4, 5, 9].map((width) => cutToWidth("a定常🚀b", width)),
    ["a定", "a定", "a定常", "a定常🚀b"],
  );
});
