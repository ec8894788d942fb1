/** The index of values finds what a search for each of them finds, at a cost that does not follow their number. */
import assert from "node:assert/strict";
import { test } from "node:test";

import { Matcher } from "../../../src/harness/secrets/matcher.ts";
import fc from "../../support/fast-check.ts";

const textOf = (minLength: number, maxLength: number) =>
  fc.string({ unit: fc.constantFrom("a", "b", " "), minLength, maxLength });

test("every occurrence of every value is found, however the values overlap", () => {
  for (const shortest of [1, 3])
    fc.assert(
      fc.property(fc.uniqueArray(textOf(shortest, 7)), textOf(10, 60), (values, text) => {
        const expected = [...text].flatMap((_, start) =>
          values
            .filter((value) => text.startsWith(value, start))
            .map((value) => [start, start + value.length])
            .sort((a, b) => a[1] - b[1]),
        );
        assert.deepEqual(new Matcher(values).wholeSpansIn(text), expected);
      }),
    );
});

test("a value is found wherever it is cut, among others that begin and end like it", () => {
  const value = "session-1002-Zq9x@db.example";
  const matcher = new Matcher(["session-1001-Zq9x@db.example", "session-1002", "sess..ion"]);
  const padding = " ".repeat(200);
  // The first long text builds the index of the values' ends, which a later value must enter too.
  assert.deepEqual(matcher.spansIn(padding), []);
  matcher.add(value);
  const reaches = (text: string, end: number): boolean =>
    matcher.spansIn(text).some((span) => span[0] === 0 && span[1] >= end);
  for (let length = 4; length < value.length; length++) {
    for (const mark of ["…", "..."]) assert.ok(reaches(value.slice(0, length) + mark, length), `${length}${mark}`);
    assert.equal(reaches(value.slice(-length) + padding, length), length >= 8, `the last ${length}`);
  }
  assert.deepEqual(matcher.spansIn("session-1003 and session-100"), []);
});

test("a search reads no more of a text for a thousand values than for ten", (t) => {
  const line = `GET /session-1-x 200 ${"served from the cache ".repeat(10)}`;
  const readsFor = (count: number): number => {
    const matcher = new Matcher(Array.from({ length: count }, (_, i) => `session-${i}-Zq9x`));
    matcher.spansIn(line);
    const methods = (["charCodeAt", "indexOf", "includes", "startsWith"] as const).map((name) =>
      t.mock.method(String.prototype, name),
    );
    matcher.spansIn(line);
    t.mock.restoreAll();
    return methods.reduce((sum, { mock }) => sum + mock.callCount(), 0);
  };
  assert.ok(readsFor(1000) < readsFor(10) * 1.1);
});
