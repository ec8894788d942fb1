/** Very long log lines from a real engine. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { ensureBase } from "../../../src/harness/runtimes/docker/images/images.ts";
import { LogFile } from "../../../src/harness/runtimes/docker/log-file.ts";
import { temporaryDirectory } from "../../harness/cluster/support.ts";
import { engineFor, timeout } from "./support.ts";

test("a 200 KB line reaches the log file intact, across a restart of the container", { timeout }, async (t) => {
  const engine = await engineFor(t);
  if (engine === null) return;
  const { dockerode } = engine;
  const signal = new AbortController().signal;
  const base = await ensureBase({ dockerode, environment: process.env, log: (text) => t.diagnostic(text), signal });
  const program = 'console.error("a€".repeat(50_000)); console.error(process.pid)';
  const container = await dockerode.createContainer({ Image: base.id, Entrypoint: ["node", "-e", program] });
  t.after(() => container.remove({ force: true }));
  const file = new LogFile(join(temporaryDirectory(t), "n1.log"), container, dockerode.modem);
  for (const _ of [1, 2]) {
    await container.start();
    file.follow();
    await file.ended;
  }
  const output = `${"a€".repeat(50_000)}\n1\n`;
  assert.equal(readFileSync(file.path, "utf8"), `${output}${output}`);
});
