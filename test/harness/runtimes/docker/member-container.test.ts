/** A member's container through starts and exits, and its log, on a fake engine. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { PassThrough } from "node:stream";
import { type TestContext, test } from "node:test";
import type { Timer } from "../../../../src/env/clock.ts";
import { type Command, Supervisor } from "../../../../src/harness/cluster/supervisor.ts";
import type { EngineContainer } from "../../../../src/harness/runtimes/docker/engine/engine.ts";
import { LogFile } from "../../../../src/harness/runtimes/docker/log-file.ts";
import { MemberContainer } from "../../../../src/harness/runtimes/docker/member-container.ts";
import { eventually, temporaryDirectory } from "../../cluster/support.ts";

/** Fakes the engine's container. As in Docker, an exit is reported by an event after the response to the request. */
class FakeEngine {
  running = false;
  paused = false;
  outOfMemory = false;
  pid = 100;
  readonly requests: string[] = [];
  readonly timers: (() => void)[] = [];
  readonly events: string[] = [];
  #log: (readonly [string, string])[] = [];
  readonly member: Supervisor;
  readonly container: MemberContainer;
  /** Creates the container at the next start. Null: the existing one is started. */
  make: (() => Promise<void>) | null = null;
  readonly log: LogFile;

  constructor(t: TestContext) {
    const modem = {
      demuxStream: (stream: PassThrough, out: NodeJS.WritableStream) => stream.on("data", (bytes) => out.write(bytes)),
    };
    const container = this as unknown as EngineContainer;
    this.log = new LogFile(join(temporaryDirectory(t), "n1.log"), container, modem as never);
    const engine = this;
    this.container = new (class extends MemberContainer {
      protected canReuse(): boolean {
        return engine.make === null;
      }
      protected async create(): Promise<void> {
        await engine.make?.();
        engine.make = null;
      }
    })(container, this.log);
    this.member = new Supervisor({
      member: "n1",
      process: this.container,
      command: (): Command => ({ argv: [], environment: {} }),
      clock: { monotonicMs: () => 0, wallMs: () => 0, after: (_, action) => this.#after(action) },
      started: (pid) => this.events.push(`started ${pid}`),
      exited: ({ code, signal, planned, crashed }) =>
        this.events.push(`exited ${signal ?? code}${planned ? " (planned)" : ""}${crashed ? " (crashed)" : ""}`),
    });
  }

  async start(): Promise<void> {
    this.requests.push("start");
    assert.equal(this.running, false);
    this.running = true;
    this.pid++;
  }

  async kill(): Promise<void> {
    this.requests.push("kill");
    this.dies(137);
  }

  async stop(): Promise<void> {
    this.requests.push("stop");
    this.dies(0);
  }

  async remove(): Promise<void> {
    this.requests.push("remove");
  }

  async pause(): Promise<void> {
    this.requests.push("pause");
    this.paused = true;
  }

  async unpause(): Promise<void> {
    this.requests.push("unpause");
    this.paused = false;
  }

  async inspect(): Promise<unknown> {
    return { State: { Running: this.running, Pid: this.running ? this.pid : 0, OOMKilled: this.outOfMemory } };
  }

  async logs({ since }: { readonly since: number }): Promise<PassThrough> {
    const stream = new PassThrough({ objectMode: true });
    for (const [stamp, text] of this.#log)
      if (Date.parse(stamp) / 1000 >= since) stream.write(Buffer.from(`${stamp} ${text}`));
    stream.end();
    return stream;
  }

  writesLog(stamp: string, text: string): void {
    this.#log.push([stamp, text]);
  }

  dies(exitCode: number): void {
    assert.equal(this.paused, false, "a frozen process cannot shut down");
    this.running = false;
    setImmediate(() => this.container.died(exitCode));
  }

  #after(action: () => void): Timer {
    this.timers.push(action);
    return { cancel: () => this.timers.splice(this.timers.indexOf(action) >>> 0, 1) };
  }
}

async function turn(): Promise<void> {
  for (let i = 0; i < 5; i++) await new Promise((resolve) => setImmediate(resolve));
}

async function launched(t: TestContext): Promise<FakeEngine> {
  const engine = new FakeEngine(t);
  await engine.member.start();
  assert.equal(engine.member.pid, 101);
  return engine;
}

test("a member killed from outside is restarted, and one that crashes stays down", async (t) => {
  const engine = await launched(t);
  engine.dies(137);
  await turn();
  assert.equal(engine.member.pid, null);
  engine.timers.splice(0).forEach((bringBack) => {
    bringBack();
  });
  await turn();
  assert.equal(engine.member.pid, 102);
  engine.dies(3);
  await turn();
  assert.deepEqual(engine.timers, []);
  assert.deepEqual(engine.events, ["started 101", "exited SIGKILL", "started 102", "exited 3 (crashed)"]);
});

test("a joining member that found no cluster is restarted, unless it is killed meanwhile", async (t) => {
  const engine = await launched(t);
  engine.writesLog("2026-11-22T20:54:33.000000001Z", "etcd-ts: cannot fetch cluster info from peer urls\n");
  engine.dies(69);
  await eventually(() => engine.events.length === 2);
  assert.deepEqual([engine.events[1], engine.timers.length], ["exited 69", 1]);
  await engine.member.start();
  engine.writesLog("2026-11-22T20:54:34.000000001Z", "etcd-ts: error validating peerURLs: member count is unequal\n");
  engine.running = false;
  engine.container.died(69);
  await engine.member.kill();
  assert.deepEqual([engine.events.at(-1), engine.timers.length], ["exited 69", 0]);
});

test("a failed restart is a crash, unless the member was lost meanwhile", async (t) => {
  for (const isLost of [false, true]) {
    const engine = await launched(t);
    engine.dies(137);
    await turn();
    engine.make = async () => {
      if (isLost) engine.member.lost();
      throw new Error("the connection was closed");
    };
    engine.timers.pop()?.();
    await eventually(() => engine.requests.filter((request) => request === "start" || request === "remove").length > 1);
    await turn();
    assert.deepEqual(engine.events.slice(2), isLost ? [] : ["exited null (crashed)"]);
  }
});

test("an allowed crash counts as planned, and the member stays down", async (t) => {
  const engine = await launched(t);
  engine.member.crashAllowed = true;
  engine.dies(69);
  await turn();
  assert.deepEqual(engine.events, ["started 101", "exited 69 (planned)"]);
  assert.deepEqual(engine.timers, []);
});

test("an OOM kill counts as a crash", async (t) => {
  const engine = await launched(t);
  engine.outOfMemory = true;
  engine.dies(137);
  await turn();
  assert.deepEqual(engine.events, ["started 101", "exited SIGKILL (crashed)"]);
  assert.deepEqual(engine.timers, []);
});

test("operations run in call order, also during a start, and a requested exit is not a crash", async (t) => {
  const engine = await launched(t);
  const all = [
    engine.member.pause(),
    engine.member.kill(),
    engine.member.start(),
    engine.member.kill(),
    engine.member.kill(),
    engine.member.start(),
    engine.member.terminate(1000),
  ];
  await Promise.all(all);
  assert.deepEqual(engine.requests, ["start", "pause", "unpause", "kill", "start", "kill", "start", "stop"]);
  assert.deepEqual(engine.events, [
    "started 101",
    "exited SIGKILL (planned)",
    "started 102",
    "exited SIGKILL (planned)",
    "started 103",
    "exited 0 (planned)",
  ]);
  assert.deepEqual(engine.timers, []);
});

test("a stopped member's container is replaced at its next start, and a running one's is not", async (t) => {
  const engine = await launched(t);
  const make = async (): Promise<void> => {
    engine.requests.push("make");
    await engine.start();
  };
  engine.make = make;
  await engine.member.start();
  await engine.member.kill();
  assert.equal(engine.member.pid, null);
  await engine.member.start();
  await engine.member.kill();
  await engine.member.start();
  const once = ["kill", "remove", "make", "start"];
  assert.deepEqual(engine.requests, ["start", ...once, "kill", "start"]);
  assert.equal(engine.member.pid, 103);
});

test("kill cancels a pending restart, and nothing starts a member after stop", async (t) => {
  const engine = await launched(t);
  engine.dies(137);
  await turn();
  assert.equal(engine.timers.length, 1);
  await engine.member.kill();
  assert.equal(engine.timers.length, 0);
  await engine.member.start();
  await engine.member.stop(1000);
  await engine.member.start();
  assert.equal(engine.member.pid, null);
  assert.equal(engine.running, false);
});

test("a failed first start rejects and leaves the member down", async (t) => {
  const engine = new FakeEngine(t);
  engine.make = () => Promise.reject(new Error("port is already allocated"));
  await assert.rejects(engine.member.start(), /already allocated/);
  await engine.member.kill();
  assert.deepEqual(engine.requests, ["remove"]);
  assert.deepEqual(engine.events, []);
});

test("the log has every line once, across restarts and after the exit", async (t) => {
  const engine = new FakeEngine(t);
  const second = "2026-11-22T20:54:33";
  engine.writesLog(`${second}.000000001Z`, "first\n");
  await engine.member.start();
  await engine.log.ended;
  engine.writesLog(`${second}.000000002Z`, "second, in the same second\n");
  await engine.member.kill();
  await engine.log.ended;
  await engine.member.start();
  engine.writesLog("2026-11-22T20:54:35.000000000Z", "third\n");
  await engine.member.kill();
  await engine.log.ended;
  assert.equal(readFileSync(engine.log.path, "utf8"), "first\nsecond, in the same second\nthird\n");
});

test("a failed copy of the log is remembered when the container is replaced", async (t) => {
  const engine = await launched(t);
  await engine.container.flushLog();
  assert.equal(engine.container.logFailure, null);
  t.mock.method(engine, "logs", () => Promise.reject(new Error("no logs")), { times: 1 });
  await engine.member.kill();
  engine.make = async () => undefined;
  await engine.member.start();
  await engine.container.flushLog();
  assert.equal(engine.log.failure, null);
  assert.match(engine.container.logFailure, /no logs/);
});
