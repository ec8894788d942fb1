/** The shipped JSON Schemas, and the comment that points editors to one. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { SCHEMAS } from "../../../src/commands/schema.ts";
import { schemaComment } from "../../../src/commands/shared/schema-files.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";

test("the package exports each schema as a file", () => {
  for (const [name, schemaOf] of SCHEMAS) {
    const text = readFileSync(new URL(import.meta.resolve(`faultline/schemas/${name}.json`)), "utf8");
    assert.equal(text.trimEnd(), JSON.stringify(schemaOf(BUILT_IN), null, 2));
  }
});

test("a schema is named relative to the plan within a project, and otherwise by its URL", () => {
  for (const [schema, file, reference] of [
    ["/my app/lib/plan.json", "plan.yaml", "lib/plan.json"],
    ["/my app/lib/plan.json", "chaos/plan.yaml", "../lib/plan.json"],
    ["/my app/lib/plan.json", "/tmp/plan.yaml", "file:///my%20app/lib/plan.json"],
    ["/my app/lib/plan.json", null, "file:///my%20app/lib/plan.json"],
    ["/my app/a b/plan.json", "plan.yaml", "file:///my%20app/a%20b/plan.json"],
    ["/usr/lib/plan.json", "plan.yaml", "file:///usr/lib/plan.json"],
  ] as const)
    assert.equal(schemaComment(schema, file, "/my app"), `# yaml-language-server: $schema=${reference}`);
});
