/** The secrets that a run learns from the files of its applications. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import type { App } from "../../../src/harness/apps/model/app.ts";
import { secretsInFilesOf } from "../../../src/harness/secrets/files.ts";
import { temporaryDirectory } from "../cluster/support.ts";

test("configuration and password files hold secrets, and programs, data and fencing tokens do not", (t) => {
  const dir = temporaryDirectory(t);
  const files = {
    ".env": "DB_PASSWORD=from-dotenv\nCOLOUR=red\n",
    "app.json": '{"db":{"password":"from-json"},"maxTokens":4096}',
    "app.yaml": "secret: from-yaml\n",
    pw: "from password file\n",
    "app.js": "const token = next;",
    start: "#!/bin/sh\ntoken=next\n",
    binary: "\0token=next",
    large: "token=next\n".repeat(20_000),
    fence: "12345\n",
    unnamed: "password: unread",
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(dir, name), text);
  const command = "./start app.js binary large --config=app.json --password-file pw --token-file fence".split(" ");
  const app: Partial<App> = { dir, command, env: { CONFIG: "app.yaml" } };
  assert.deepEqual(
    new Set(secretsInFilesOf(app as App)),
    new Set(["from-dotenv", "from-json", "from password file", "from-yaml"]),
  );
});
