/** Tests the translation of a plan's JSON schema into declarations. test/library compiles against the real ones. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { planDeclarations } from "../../../src/harness/plan/declarations.ts";
import type { JsonSchema } from "../../../src/harness/plan/json-schema.ts";

const map = (properties: Record<string, JsonSchema>): JsonSchema => ({ type: "object", properties });

test("a comment has the description and the default, without links, and cannot end early", () => {
  const files = { type: "string", description: "[Paths](#paths) such as a/*/b.", default: "a" };
  assert.match(
    planDeclarations(map({ files })),
    /\/\*\* Paths such as a\/\*\\\/b\. Default: "a"\. \*\/\n {2}readonly files\?/,
  );
});

test("a schema without a translation fails the build, and names its place", () => {
  assert.throws(() => planDeclarations(map({ keys: map({ count: {} }) })), /keys\.count: no TypeScript type/);
  assert.throws(() => planDeclarations(map({ env: { type: "object" } })), /env: the map has no schema for its values/);
});

test("two maps with the same name fail the build", () => {
  const schema = map({ app: map({}), apps: { type: "array", items: map({}) } });
  assert.throws(() => planDeclarations(schema), /already named AppInput/);
});
