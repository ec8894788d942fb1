/** Reading text from files, pipes and gzip. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { gzipSync } from "node:zlib";
import { readTextFile } from "../../../src/env/node/text-files.ts";
import { temporaryFolder } from "../../support/resources.ts";

const directory = temporaryFolder();

function fileOf(content: string | Uint8Array): string {
  const file = join(directory, "file.txt");
  writeFileSync(file, content);
  return file;
}

test("a file is read plain or gzipped, whatever its name", async () => {
  assert.equal(await readTextFile(fileOf("a\n"), 10), "a\n");
  assert.equal(await readTextFile(fileOf(gzipSync("a\n")), 10), "a\n");
  assert.equal(await readTextFile(fileOf(""), 10), "");
  assert.equal(await readTextFile(fileOf("a"), 10), "a");
  await assert.rejects(readTextFile(join(directory, "absent"), 10), { code: "ENOENT" });
  await assert.rejects(readTextFile(fileOf(gzipSync("a".repeat(99)).subarray(0, 15)), 999), { code: "Z_BUF_ERROR" });
});

test("a named pipe can be read", {
  skip: process.platform === "win32" ? "this system has no named pipes in its file system" : false,
}, async () => {
  const pipe = join(directory, "pipe");
  execFileSync("mkfifo", [pipe]);
  const [text] = await Promise.all([
    readTextFile(pipe, 10),
    import("node:fs/promises").then((fs) => fs.writeFile(pipe, "a\n")),
  ]);
  assert.equal(text, "a\n");
});

test("the size limit applies to the decompressed content", async () => {
  const packed = gzipSync(Buffer.alloc(100_000_000));
  await assert.rejects(readTextFile(fileOf(packed), 1 << 20), {
    message: /file\.txt: .* 1024 KiB$/,
  });
});
