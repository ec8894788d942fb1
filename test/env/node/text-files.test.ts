/** What is said about a file that cannot be read as text. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { TextError } from "../../../src/base/text.ts";
import { readTextFile } from "../../../src/env/node/text-files.ts";
import { temporaryFolder } from "../../support/resources.ts";

const directory = temporaryFolder();

function fileOf(content: Uint8Array): string {
  const file = join(directory, "file.txt");
  writeFileSync(file, content);
  return file;
}

test("a decoding error names the file", async () => {
  const file = fileOf(Buffer.from("a\nü\n", "latin1"));
  await assert.rejects(
    readTextFile(file, 10),
    (error) => error instanceof TextError && error.message === `${file}: not UTF-8 text: save it as UTF-8`,
  );
});

test("a file above the limit is refused, with the limit", async () => {
  const file = fileOf(Buffer.alloc(1025, "a"));
  await assert.rejects(readTextFile(file, 1024), { message: `${file}: more than 1 KiB` });
});
