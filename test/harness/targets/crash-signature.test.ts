/** Extracting crash signatures from the logs of Go etcd and etcd-ts. */
import assert from "node:assert/strict";
import { appendFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import {
  CrashReasons,
  crashSignature,
  describeLogTail,
  foundNoCluster,
  noSpaceMessage,
  refusedFlag,
  refusedFlagAtExit,
} from "../../../src/harness/targets/crash-signature.ts";
import { temporaryDirectory } from "../cluster/support.ts";

const info = (msg: string): string => JSON.stringify({ level: "info", ts: "2026-12-24T02:55:27.9Z", msg });
const fatal = (level: string, msg: string, error?: string): string =>
  JSON.stringify({ level, ts: "2026-12-24T02:55:27.9Z", msg, error, stacktrace: "main.main\n\tmain.go:9" });
const TRACE = ["", "goroutine 1 [running]:", "main.main()", "\t/src/main.go:9 +0x1d", ""];

test("a refused flag is found in the output of Go etcd and etcd-ts", () => {
  const go = [
    "flag provided but not defined: -electon-timeout",
    'invalid value "x" for flag -snapshot-count: parse error',
  ];
  for (const line of go) assert.equal(refusedFlag(`the end of n1.log:\n${line}\nUsage:\n...`), line);
  const own = ["unknown flag --nmae: did you mean --name?", '--enable-v2: "x" must be true or false'];
  for (const line of own) assert.equal(refusedFlag(`etcd-ts: ${line}\n`), line);
  assert.equal(refusedFlag("etcd-ts: the WAL is corrupt\nUsage:\n  --name 'default'"), null);
});

test("flags that Go etcd parses and then rejects are refused too", () => {
  const error = 'cannot set "--a" and --b';
  assert.equal(refusedFlag(JSON.stringify({ level: "warn", ts: "1", msg: "failed to verify flags", error })), error);
  assert.equal(
    refusedFlag(`2026-12-24 02:55:27.9 E | etcdmain: error verifying flags, ${error}. See 'etcd --help'.`),
    error,
  );
});

test("during a run, only an exit at the start and over a flag is a refusal", () => {
  const line = "flag provided but not defined: -old";
  const exit = (code: number) => ({ code, signal: null });
  assert.equal(refusedFlagAtExit(`${line}\nUsage:\n`, exit(2)), line);
  assert.equal(refusedFlagAtExit("etcd-ts: unknown flag --old\n", exit(64)), "unknown flag --old");
  assert.equal(refusedFlagAtExit("etcd-ts: --initial-cluster-state existing, but it cannot join\n", exit(69)), null);
  assert.equal(refusedFlagAtExit(line, { code: null, signal: "SIGSEGV" }), null);
  assert.equal(refusedFlagAtExit([line, "panic: it broke", ...TRACE].join("\n"), exit(2)), null);
  assert.equal(refusedFlagAtExit(`${"serving\n".repeat(100)}${line}`, exit(2)), null);
});

test("the fatal message is found in each log format", () => {
  const cases: readonly (readonly [string, readonly string[]])[] = [
    [
      "discovery failed: too many learners",
      [info("closed"), fatal("fatal", "discovery failed", "too many learners"), ""],
    ],
    ["no such revision", [info("ready"), fatal("panic", "no such revision"), "panic: no such revision", ...TRACE]],
    ["runtime error: index out of range [3] in main.main", ["panic: runtime error: index out of range [3]", ...TRACE]],
    ["concurrent map writes", [info("ready"), "fatal error: concurrent map writes", ...TRACE]],
    ["no leader", ["2026-12-24 02:55:27.918571 C | etcdserver: no leader", "panic: no leader", ...TRACE]],
    ["a bug: Error: it was not there", ["etcd-ts: a bug: Error: it was not there", "    at f (file.js:1:2)", ""]],
    ["Reached heap limit", ["", "FATAL ERROR: Reached heap limit", " 1: 0xb76db1 node::Abort()", ""]],
  ];
  for (const [reason, lines] of cases) assert.ok(crashSignature(lines.join("\n"))?.endsWith(reason), reason);
});

const NIL = "runtime error: invalid memory address or nil pointer dereference";
const EXECUTE_JOB = "go.etcd.io/etcd/pkg/v3/schedule.(*fifo).executeJob";

/** The end of the log of a Go etcd whose scheduler recovered a panic in `origin`. */
function jobPanic(panic: string, origin: string): string {
  const frames = [
    `${EXECUTE_JOB}.func1`,
    "runtime.gopanic",
    "runtime.panicmem",
    "runtime.sigpanic",
    origin,
    EXECUTE_JOB,
  ];
  const stacktrace = frames.map((name) => `${name}\n\tgo.etcd.io/etcd/file.go:7`).join("\n");
  const entry = JSON.stringify({
    level: "panic",
    msg: "execute job failed",
    job: "server_applyAll",
    panic,
    stacktrace,
  });
  return [entry, `panic: ${panic} [recovered]`, "\tpanic: execute job failed", ...TRACE].join("\n");
}

test("a panic that etcd's scheduler recovered is named by its cause, and a runtime error by its function too", () => {
  const compact = "go.etcd.io/etcd/server/v3/storage/mvcc.(*store).compact";
  assert.equal(crashSignature(jobPanic("failed to recover store", compact)), "failed to recover store");
  assert.equal(crashSignature(jobPanic(NIL, compact)), `${NIL} in mvcc.(*store).compact`);
  assert.equal(crashSignature(jobPanic(NIL, "go.etcd.io/bbolt.(*Tx).Bucket")), `${NIL} in bbolt.(*Tx).Bucket`);
});

test("a runtime error is named by the function that raised it, not by one that recovered it or by addresses", () => {
  const log = (address: string): string =>
    [
      `panic: ${NIL} [recovered, repanicked]`,
      `[signal SIGSEGV: segmentation violation code=0x1 addr=0x0 pc=${address}]`,
      "",
      "goroutine 212 [running]:",
      "main.serve.func1()",
      "\t/src/main.go:20 +0x1d",
      `panic({${address}?, 0x1a2b?})`,
      "\truntime/panic.go:860 +0x13a",
      `go.etcd.io/etcd/server/v3/etcdserver.(*EtcdServer).IsLearner(${address}, {0x1, 0x2})`,
      "\t/src/server.go:9 +0x1d",
      "",
      "goroutine 7 [running]:",
      "panic({0x1, 0x2})",
      "main.other()",
    ].join("\n");
  for (const address of ["0xc000123", "0xd4e5f6"])
    assert.equal(crashSignature(log(address)), `${NIL} in etcdserver.(*EtcdServer).IsLearner`);
});

test("the signature is found however much follows it, and is not an error that the server survived", () => {
  const lines = (count: number): string => Array.from({ length: count }, () => info("going on")).join("\n");
  assert.equal(crashSignature(`panic: it broke\n${lines(10)}`), "it broke");
  assert.equal(crashSignature(`panic: it broke\n${lines(100)}`), "it broke");
  assert.equal(crashSignature(`${fatal("dpanic", "odd")}\n${lines(100)}\npanic: it broke`), "it broke");
  assert.equal(crashSignature(lines(3)), null);
  assert.equal(crashSignature(""), null);
});

test("a crash never gets the signature of an earlier process", (t) => {
  const file = join(temporaryDirectory(t), "n1.log");
  const reasons = new CrashReasons();
  const endsWith = (line: string, crashed: boolean) => {
    appendFileSync(file, `${line}\n`);
    return reasons.ended(file, crashed ? { code: 2, signal: null } : null);
  };
  assert.equal(endsWith("panic: the first", true), "the first");
  assert.equal(endsWith("panic: the second", true), "the second");
  assert.equal(endsWith("panic: just as it was killed", false), null);
  assert.equal(endsWith(info("going on"), true), null);
  writeFileSync(file, "");
  assert.equal(endsWith("panic: after trimming", true), "after trimming");
});

test("long messages and control characters become one short line", () => {
  const reason = crashSignature(`panic: \u{1b}[31mred\tand ${"long ".repeat(100)}`) ?? "";
  assert.ok(reason.startsWith("[31mred and long"), reason);
  assert.ok(reason.length < 210 && reason.endsWith("..."));
});

test("only the end of a large log is read, and a missing log has no signature", (t) => {
  const file = join(temporaryDirectory(t), "n1.log");
  assert.equal(new CrashReasons().ended(file, { code: 2, signal: null }), null);
  writeFileSync(file, `${`${info("\u{e9}".repeat(1000))}\n`.repeat(5000)}panic: at last\n`);
  assert.equal(new CrashReasons().ended(file, { code: 2, signal: null }), "at last");
});

test("ETCD_VERIFY's exit after a failed start has the cause of that start, and any other is a crash", () => {
  const noWal = fatal("fatal", "Verification failed", `open /${"d".repeat(300)}/member/wal: no such file or directory`);
  const after = (error: string): string =>
    [fatal("error", "bootstrap failed", error), info("closed"), noWal].join("\n");
  const isExpected = (log: string): boolean => foundNoCluster(crashSignature(log));
  assert.ok(isExpected(after("error validating peerURLs {ClusterID:1}: member count is unequal")));
  assert.ok(isExpected(noWal), "3.5 logs no cause");
  assert.equal(crashSignature(after("too many learners")), "bootstrap failed: too many learners");
  assert.ok(!isExpected(after("too many learners")));
  assert.ok(!isExpected(fatal("fatal", "Verification failed", "backend.Term (3) must be <= WAL.HardState.term, (2)")));
});

test("a log's tail comes with the cause that its stack trace hides, but not with that of an earlier process", (t) => {
  const file = join(temporaryDirectory(t), "n1.log");
  writeFileSync(file, "panic: no space left on device\n");
  assert.match(describeLogTail(file), /^the end of /);
  appendFileSync(file, "main.main()\n\tmain.go:9\n".repeat(20));
  assert.match(describeLogTail(file), /^no space left on device; the end of /);
  appendFileSync(file, `${info("starting")}\n`);
  assert.match(describeLogTail(file), /^the end of /);
});

const NO_SPACE = `write /${"long/".repeat(50)}member/snap/db: no space left on device`;
const LOGGED_NO_SPACE = `{"level":"error","msg":"writing data failed: ${NO_SPACE}"}\n`;

test("an exit for lack of space is recognised in each store's format, however long its path", () => {
  for (const log of [
    `2026-01-01 12:00:00.898527 C | mvcc/backend: cannot commit tx (${NO_SPACE})\n`,
    `${LOGGED_NO_SPACE}{"level":"fatal","msg":"failed to commit tx","error":"${NO_SPACE}"}\n`,
    "etcd-ts: no space left on the disk of /data/n1: free some space and restart\n",
    `IOException: No space left on device\n${"\tat a frame\n".repeat(30)}shutting down\n`,
  ])
    assert.notEqual(noSpaceMessage(log, null), null, log);
});

test("an earlier error about space explains no crash", () => {
  const segfault = "SIGSEGV: segmentation violation\nPC=0x46e5a1 m=0 sigcode=0\n";
  for (const end of ["panic: runtime error: invalid memory address\n", segfault, "serving\n".repeat(5)])
    assert.equal(noSpaceMessage(LOGGED_NO_SPACE + end, null), null, end);
  assert.equal(noSpaceMessage(LOGGED_NO_SPACE, "SIGSEGV"), null);
  assert.equal(crashSignature(LOGGED_NO_SPACE + segfault), "SIGSEGV: segmentation violation");
});
