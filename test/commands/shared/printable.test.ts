/** Tests the escaping of untrusted text for terminals and CI logs. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { styleText } from "node:util";
import { printable } from "../../../src/commands/shared/printable.ts";

test("control characters are escaped, except line breaks, tabs and faultline's colours", () => {
  assert.equal(printable("a\u001b[2Jb\u0007\r\u009b2J\u0000"), "a\\u001b[2Jb\\u0007\\u000d\\u009b2J\\u0000");
  const painted = ["bold", "red", "green", "yellow"].map((style) => styleText(style, "a", { validateStream: false }));
  for (const text of ["two\n\tlines", `${painted.join(" ")} grün 🚀`, "\n[1m"]) assert.equal(printable(text), text);
});

test("no text can start a CI log command, and JSON keeps its value", () => {
  assert.equal(printable("a\n  ::stop-commands::x\n::error::y"), "a\n  \\u003a:stop-commands::x\n\\u003a:error::y");
  assert.equal(printable("key ##[error]x ##vso[task]"), "key #\\u0023[error]x #\\u0023vso[task]");
  assert.equal(printable("listening on [::1]:2379, issue #1"), "listening on [::1]:2379, issue #1");
  const value = { key: "\\##[error]\n::x" };
  assert.deepEqual(JSON.parse(printable(JSON.stringify(value, null, 2))), value);
});
