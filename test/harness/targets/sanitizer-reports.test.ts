/** The signatures of sanitizers' reports. The logs are those of small programs, built with Go 1.26 and GCC 12. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { siteOf } from "../../../src/harness/model/failure.ts";
import { crashSignature, exitedOverReports } from "../../../src/harness/targets/crash-signature.ts";
import { haltingReport, SanitizerReports } from "../../../src/harness/targets/sanitizer-reports.ts";

const logOf = (name: string): string => readFileSync(`test/harness/targets/sanitizer-logs/${name}.txt`, "utf8");
const ENTRY = '{"level":"info","msg":"applied"}';
const GO_RACE = "data race between main.(*store).get and main.(*store).put";

function signaturesIn(log: string): readonly string[] {
  const reader = new SanitizerReports();
  const reports = [...log.split("\n").flatMap((line) => reader.add(line)), ...reader.end()];
  return [...new Set(reports.map(({ signature }) => signature))];
}

function goRace(...stacks: readonly (readonly string[])[]): string {
  const accesses = stacks.map((names, i) => {
    const frames = names.map((name) => `  ${name}()\n      file.go:${i + 1} +0x5c\n`).join("");
    return `${i === 0 ? "Write" : "Previous read"} at 0x00c0000${i} by goroutine ${i + 7}:\n${frames}\n`;
  });
  const creation = "Goroutine 7 (running) created at:\n  main.start()\n      file.go:9 +0x1\n";
  return `WARNING: DATA RACE\n${accesses.join("")}${creation}==================\n`;
}

const SIGNATURES = {
  "go-race": GO_RACE,
  "tsan-race": "data race between bump and peek",
  "tsan-templates": "data race between kv::Index::has and kv::Index::insert",
  "tsan-lock-order": "ThreadSanitizer: lock-order-inversion in lock_both",
  "asan-use-after-free": "AddressSanitizer: heap-use-after-free in read_entry",
  "asan-overflow": "AddressSanitizer: heap-buffer-overflow in copy_key",
  "asan-segv": "AddressSanitizer: SEGV in read_entry",
  "asan-stripped": "AddressSanitizer: heap-use-after-free in stripped",
  lsan: "LeakSanitizer: memory leak in open_segment",
  ubsan: "UndefinedBehaviorSanitizer: signed integer overflow in a.c",
};

test("each report has a signature that names the program's own function, and that a failure keeps whole", () => {
  for (const [name, signature] of Object.entries(SIGNATURES)) {
    assert.deepEqual(signaturesIn(logOf(name)), [signature]);
    assert.equal(siteOf(signature), signature);
  }
  const memory = [
    "==7==WARNING: MemorySanitizer: use-of-uninitialized-value",
    "    #0 0x4a1 in wal::Segment::seal(int) /src/wal.cc:9:7",
  ];
  assert.deepEqual(signaturesIn(memory.join("\n")), [
    "MemorySanitizer: use-of-uninitialized-value in wal::Segment::seal",
  ]);
});

test("log entries between the lines of a report, and colours, do not change its signature", () => {
  for (const [name, signature] of Object.entries(SIGNATURES)) {
    assert.deepEqual(signaturesIn(logOf(name).replaceAll("\n", `\n${ENTRY}\n`)), [signature]);
    assert.deepEqual(signaturesIn(logOf(name).replace(/^.+$/gm, "\x1b[1m\x1b[31m$&\x1b[0m")), [signature]);
  }
  // Go's runtime writes these lines in several pieces.
  assert.deepEqual(signaturesIn(logOf("go-race").replace(/DATA RACE| by /g, `$&${ENTRY}\n`)), [GO_RACE]);
});

test("a race is the unordered pair of its accesses, outside Go's library", () => {
  const raft = [
    "runtime.growslice",
    "bytes.(*Buffer).Write",
    "database/sql.(*DB).Ping",
    "log.Print",
    "go.etcd.io/raft/v3.(*raft).Step",
    "main.run",
  ];
  const index = ["go.etcd.io/etcd/server/v3/mvcc.(*tree[go.shape.struct { a/b.C int }]).Get"];
  const expected = ["data race between mvcc.(*tree).Get and raft.(*raft).Step"];
  assert.deepEqual(signaturesIn(goRace(raft, index)), expected);
  const dotless = goRace(["runtime.mapassign", "mystore/wal.(*Log).Append"], ["runtime.mapassign", "mystore.Put"]);
  assert.deepEqual(signaturesIn(dotless), ["data race between mystore.Put and wal.(*Log).Append"]);
  assert.deepEqual(signaturesIn(goRace(index, raft)), expected);
  assert.deepEqual(signaturesIn(goRace(raft, [])), ["data race in raft.(*raft).Step"]);
});

test("a report that is cut short counts with what it has, and leaves the next one whole", () => {
  assert.deepEqual(signaturesIn("WARNING: DATA RACE"), ["data race"]);
  const cut = logOf("go-race").split("Previous write")[0];
  assert.deepEqual(signaturesIn(`${cut}${ENTRY}\n${logOf("go-race")}`), ["data race in main.(*store).get", GO_RACE]);
  assert.deepEqual(signaturesIn("==1==ERROR: LeakSanitizer: detected memory leaks\n"), ["LeakSanitizer: memory leak"]);
});

test("a deep stack leaves room for the other access, and the quoted lines have a limit", () => {
  const quoted = (log: string): readonly string[] => {
    const reader = new SanitizerReports();
    return log.split("\n").flatMap((line) => reader.add(line))[0].lines;
  };
  const deep = (name: string): readonly string[] => Array(120).fill(name);
  const text = quoted(goRace(deep("main.put"), deep("main.get"))).join("\n");
  assert.match(text, /main\.put.*0x5c\n {2}\.{3}\n\nPrevious read.*main\.get.*main\.start/s);
  assert.equal(quoted(goRace(...Array(6).fill(deep("main.put")))).length, 160);
});

test("each leak of a report has its own signature", () => {
  assert.deepEqual(signaturesIn(logOf("lsan").replace("open_segment", "grant_lease")), [
    "LeakSanitizer: memory leak in grant_lease",
    SIGNATURES.lsan,
  ]);
});

test("a key, value or flag that a member quotes is no report, and neither is a sanitizer's remark", () => {
  for (const name of Object.keys(SIGNATURES)) {
    const quoted = [logOf(name), ...logOf(name).split("\n")].flatMap((value) => [
      JSON.stringify({ key: value }),
      `2026-01-02 03:04:05.678 W | etcdserver: request key:${JSON.stringify(value)} took too long`,
      `--name=${JSON.stringify(value).slice(1, -1)}`,
    ]);
    assert.deepEqual(signaturesIn(quoted.join("\n")), []);
  }
  const remarks = [
    "panic: runtime error: index out of range",
    "WARNING: ThreadSanitizer: memory layout is incompatible, possibly due to high-entropy ASLR.",
    "==7==WARNING: AddressSanitizer failed to allocate 0x10000000000 bytes",
  ];
  assert.deepEqual(signaturesIn(remarks.join("\n")), []);
});

test("a report is the signature of a crash only if it has ended the process", () => {
  assert.equal(crashSignature(logOf("asan-use-after-free")), SIGNATURES["asan-use-after-free"]);
  const race = logOf("go-race").replace(/Found .*\n/, "");
  const haltedAt = (log: string, code: number | null, signal: NodeJS.Signals | null = null) =>
    crashSignature(log) ?? haltingReport(log, { code, signal })?.signature;
  assert.equal(haltedAt(race, 66), GO_RACE);
  assert.equal(haltedAt(race, null, "SIGABRT"), GO_RACE);
  assert.equal(haltedAt(logOf("ubsan"), 1), SIGNATURES.ubsan);
  assert.equal(haltedAt(`${race}${ENTRY}\n`, 66), undefined);
  assert.equal(haltedAt(race, 1), undefined);
  for (const log of [race, logOf("ubsan")]) assert.equal(haltedAt(log, null, "SIGSEGV"), undefined);
  for (const code of [1, 23, 66]) assert.equal(haltedAt(logOf("lsan"), code), undefined);
  assert.equal(crashSignature(`${race}panic: out of range\n`), "out of range");
});

test("only a sanitizer's summary, without a fatal message, explains an exit code", () => {
  const explained = Object.keys(SIGNATURES).filter((name) => exitedOverReports(logOf(name), true));
  assert.deepEqual(explained, ["go-race", "tsan-race", "tsan-lock-order", "lsan"]);
  assert.equal(exitedOverReports(`fatal error: no WAL\n${logOf("lsan")}`, true), false);
  assert.equal(exitedOverReports(logOf("go-race").replace(/Found .*\n/, ""), true), false);
});
