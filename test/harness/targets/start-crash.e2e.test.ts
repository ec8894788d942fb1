/** Runs builds that crash at their start. */
import { doesNotMatch, equal, match, ok } from "node:assert/strict";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { START_CRASH_ADVICE, startCrashIn } from "../../../src/harness/targets/start-crash.ts";
import { faultline } from "../../support/faultline.ts";
import { temporaryFolder } from "../../support/resources.ts";

const FOLDER = temporaryFolder();
process.env["XDG_CACHE_HOME"] = FOLDER;

function write(name: string, content: string): string {
  const file = join(FOLDER, name);
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, content, { mode: 0o755 });
  return file;
}

const PLAN = write(
  "plan.yaml",
  "{ name: a, members: 1, phases: [{ name: a, open: { ratePerSecond: 5 }, duration: 1s, mix: { put: 1 } }] }",
);
const STACK = `goroutine 1 [running]:\nmain.culprit()\n${"\t/a.go:1\nmain.caller()\n".repeat(30)}`;
const PANIC = `echo "prelude\npanic: boom\n\n${STACK}" >&2; exit 2`;
const VERSION = '[ "$1" = --version ] && echo "etcd Version: 3.6.0" && exit';
const THROWS = write(
  "ts/dist/src/etcd/main.js",
  'console.log("prelude");\n(function culprit() { throw new TypeError("boom"); })();',
);
const ROLE = { name: "server", count: 1, command: [process.execPath, THROWS, "{client}", "{data}"] };

for (const [title, target] of Object.entries({
  "Go etcd that panics at --version": `etcd=${write("early", `#!/bin/sh\n${PANIC}`)}`,
  "Go etcd that panics at its launch": `etcd=${write("late", `#!/bin/sh\n${VERSION}\n${PANIC}`)}`,
  "etcd-ts that throws at --version": `ts=${dirname(write("ts/package.json", '{"name":"faultline"}'))}`,
  "a target file's process that throws": write("store.yaml", JSON.stringify({ name: "store", roles: [ROLE] })),
}))
  test(`${title} is named as the cause, with its stack and its output`, async () => {
    const summary = write("summary.md", "");
    const { code, stderr } = await faultline("run", PLAN, "--target", target, "--out", FOLDER, "--markdown", summary);
    equal(code, 69, stderr);
    match(stderr, /: (panic|TypeError): boom\n(.*\n)?.*culprit/);
    match(readFileSync(/\S+\.log$/m.exec(stderr)[0], "utf8"), /^prelude\n.*boom/s);
    ok(readFileSync(summary, "utf8").includes(START_CRASH_ADVICE));
    doesNotMatch(readFileSync(summary, "utf8"), /doctor/);
  });

test("a fatal signal is the build's, but an exit on purpose or over the host is not", () => {
  equal(startCrashIn("starting\n", "SIGSEGV"), "SIGSEGV\nstarting");
  equal(startCrashIn("starting\n", "SIGKILL"), null);
  for (const output of [
    '{"level":"fatal","msg":"invalid flag"}\n',
    "Error: no licence\n    at main (a.js:1:1)\n",
    `panic: write wal: no space left on device\n\n${STACK}`,
    `{"level":"panic","msg":"failed to open","error":"permission denied"}\npanic: failed to open\n\n${STACK}`,
  ])
    equal(startCrashIn(output, null), null, output);
});
