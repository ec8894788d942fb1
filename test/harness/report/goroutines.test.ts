/** What a pack quotes of a goroutine dump. */
import { doesNotMatch, equal, match, ok } from "node:assert/strict";
import { test } from "node:test";
import { goroutineExcerpt } from "../../../src/harness/report/run/goroutines.ts";
import { addSecrets } from "../../../src/harness/secrets/known.ts";

function goroutine(state: string, ...functions: readonly string[]): readonly string[] {
  const frames = functions.flatMap((name) => [
    `go.etcd.io/etcd/mvcc.${name}(0xc0, {0x1})`,
    "\t/home/me/mvcc/a.go:7 +0x1",
  ]);
  return [`goroutine 9 gp=0xc0 m=nil [${state}]:`, "runtime.gopark(0x0?)", "\t/go/runtime/proc.go:1", ...frames, ""];
}

test("blocked goroutines come first, equal ones are counted, and an idle one gets one line", async () => {
  const log = [
    ...goroutine("running", "earlierPanic"),
    "SIGQUIT: quit",
    ...goroutine("select", "loop", "start.func1"),
    ...goroutine("select", "send", "loop"),
    ...goroutine("sync.Mutex.Lock, 2 minutes", "(*store).Put"),
    ...goroutine("sync.Mutex.Lock", "(*store).Put"),
    ...goroutine("GC worker (idle)"),
  ];
  equal(
    await goroutineExcerpt(log),
    `Blocked on a lock or a send:
  2 goroutines [sync.Mutex.Lock]:
    mvcc.(*store).Put  mvcc/a.go:7
Waiting inside a call:
  1 goroutine [select]:
    mvcc.send  mvcc/a.go:7
    mvcc.loop  mvcc/a.go:7
Others, which may also be stuck, by their innermost function of etcd:
  1 [select] mvcc.loop  mvcc/a.go:7
Not shown: 1 of 5 goroutines.`,
  );
  equal(await goroutineExcerpt(goroutine("running", "earlierPanic")), null);
});

test("the reader of a peer's stream is idle, unless it is blocked", async () => {
  const reader = (state: string) => ["SIGQUIT: quit", ...goroutine(state, "Read", "(*messageDecoder).decode", "run")];
  for (const state of ["IO wait", "runnable"]) match(await goroutineExcerpt(reader(state)), /^Others/);
  match(await goroutineExcerpt(reader("semacquire")), /^Blocked/);
});

test("a loop that waits to send is quoted, unless it always does or Go is unsure", async () => {
  const excerpt = (sends: string, name: string) => {
    const select = `runtime.selectgo(0xc0, 0xc8, 0x1?, ${sends}, 0x1?, 0x1)`;
    return goroutineExcerpt(["SIGQUIT: quit", ...goroutine("select", name).toSpliced(3, 0, select)]);
  };
  match(await excerpt("0x1", "recvLoop"), /^Waiting in a select with a send case:\n.*\n +mvcc.recvLoop/);
  for (const sends of ["0x0", "0x1?"]) match(await excerpt(sends, "recvLoop"), /^Others/);
  match(await excerpt("0x1", "(*filePipeline).run"), /^Others/);
});

test("the excerpt of a huge dump is bounded and redacted", async () => {
  addSecrets(["dump-secret-4711"]);
  const deep = Array.from({ length: 30 }, () => "f".repeat(300));
  const stacks = Array.from({ length: 100 }, (_, i) => goroutine("chan send", `f${i}`, "dump-secret-4711", ...deep));
  const excerpt = await goroutineExcerpt(["SIGQUIT: quit", ...stacks.flat()]);
  ok(excerpt.length < 40_000);
  match(excerpt, /Not shown: 44 of 100 goroutines/);
  doesNotMatch(excerpt, /dump-secret/);
});
