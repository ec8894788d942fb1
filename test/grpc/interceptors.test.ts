/** Tests the server's interceptor chain: order, refusals, asynchronous decisions, and hooks that throw. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { GrpcConnection } from "../../src/grpc/connection.ts";
import type { CallHooks, Refusal } from "../../src/grpc/interceptors.ts";
import { GrpcServer } from "../../src/grpc/server.ts";
import { GrpcError, StatusCode } from "../../src/grpc/status.ts";
import { ManualClock } from "../support/manual-clock.ts";
import { MemoryStream } from "../support/memory-stream.ts";
import { errorTrace, turn } from "./direct.ts";
import { CHAT, ECHO } from "./echo.ts";

const DENIED = new GrpcError(StatusCode.PERMISSION_DENIED, "denied");
const QUEUE_BYTES = 10_000;

/** Serves the echo methods behind one interceptor for each of `hooks`. */
function serve(context: TestContext, ...hooks: readonly CallHooks[]) {
  const clock = new ManualClock();
  const { trace, errors } = errorTrace();
  const interceptors = hooks.map((each) => () => each);
  const server = new GrpcServer({ trace, clock, interceptors, connectionQueueBytes: QUEUE_BYTES });
  const handled: string[] = [];
  server.unary(ECHO, (request) => {
    handled.push("unary");
    clock.advance(7);
    return request;
  });
  server.streaming(CHAT, (stream) => {
    handled.push("stream");
    stream.receive({ message: (request) => void stream.send(request), ended: () => stream.end(), cancelled() {} });
  });
  const [client, accepted] = MemoryStream.pair();
  server.accept(accepted);
  const connection = new GrpcConnection(client, { clock });
  context.after(() => connection.close());
  /** Both resolve with the responses, or with the error's message. */
  const unary = (text: string | Uint8Array): Promise<string> =>
    new Promise((resolve) =>
      connection.unary(ECHO, Buffer.from(text), {}, (error, response) =>
        resolve(error?.message ?? Buffer.from(response ?? []).toString()),
      ),
    );
  const chat = (...texts: readonly string[]): Promise<string> =>
    new Promise((resolve) => {
      const responses: Uint8Array[] = [];
      const stream = connection.stream(
        CHAT,
        {},
        {
          message: (response) => responses.push(response),
          closed: (error) => resolve(error?.message ?? Buffer.concat(responses).toString()),
        },
      );
      for (const text of texts) stream.send(Buffer.from(text));
      stream.end();
    });
  return { connection, errors, handled, unary, chat };
}

function recorder(name: string, events: string[]): CallHooks {
  return {
    started: () => events.push(`${name} started`),
    received: (_, bytes) => events.push(`${name} received ${bytes}`),
    admit(_, request) {
      events.push(`${name} admit ${request}`);
      return null;
    },
    sent: (_, bytes) => events.push(`${name} sent ${bytes}`),
    ended: (_, code, durationMs) => events.push(`${name} ended ${code} ${durationMs}`),
  };
}

/** An interceptor that decides when the test tells it to. `next` resolves once it has been asked. */
function gate() {
  const waiting: ((refusal: Refusal) => void)[] = [];
  const hooks: CallHooks = { admit: () => new Promise((resolve) => waiting.push(resolve)) };
  const next = async (): Promise<(refusal: Refusal) => void> => {
    while (waiting.length === 0) await turn();
    return waiting.shift() ?? assert.fail();
  };
  return { hooks, next };
}

test("hooks run in order, and `ended` in reverse with the status and duration", async (context) => {
  const events: string[] = [];
  const { unary, chat } = serve(context, recorder("a", events), recorder("b", events));
  const both = (...texts: string[]): string[] => texts.flatMap((text) => [`a ${text}`, `b ${text}`]);
  assert.equal(await unary("hi"), "hi");
  assert.deepEqual(events.splice(0), [
    ...both("started", "received 2", "admit hi", "sent 2"),
    "b ended 0 7",
    "a ended 0 7",
  ]);
  assert.equal(await chat("x"), "x");
  assert.deepEqual(events.splice(0), [
    ...both("started", "admit null", "received 1", "sent 1"),
    "b ended 0 0",
    "a ended 0 0",
  ]);
  assert.match(await unary(Uint8Array.of(0xff)), /malformed request/);
  assert.deepEqual(events, [...both("started", "received 1"), "b ended 13 0", "a ended 13 0"]);
});

test("a synchronous call is timed only if some interceptor needs that", async (context) => {
  const durations: number[] = [];
  const frugal: CallHooks = { ignoresSyncTime: true, ended: (_, _code, durationMs) => durations.push(durationMs) };
  await serve(context, frugal).unary("sync");
  await serve(context, frugal, { ended() {} }).unary("sync");
  await serve(context, frugal, { admit: async () => null }).unary("waits");
  assert.deepEqual(durations, [0, 7, 7]);
});

test("a refused call reaches neither later interceptors nor its handler", async (context) => {
  const throwing = (): never => {
    throw DENIED;
  };
  for (const admit of [() => DENIED, async () => DENIED, throwing, async () => throwing()]) {
    const events: string[] = [];
    const { unary, chat, handled, errors } = serve(context, { admit }, recorder("b", events));
    assert.deepEqual([await unary("hi"), await chat("x")], ["denied", "denied"]);
    assert.deepEqual(
      events.filter((event) => /admit|ended/.test(event)),
      ["b ended 7 0", "b ended 7 0"],
    );
    assert.deepEqual([handled, errors], [[], []]);
  }
});

test("a stream's messages and half-close wait for an asynchronous decision, within a limit", async (context) => {
  const { hooks, next } = gate();
  const { chat, handled } = serve(context, hooks);
  const large = "x".repeat(QUEUE_BYTES * 0.6);
  assert.equal(await chat(large, large), "too many waiting requests");
  (await next())(null);
  // Each of these would exceed the limit if an earlier backlog were still counted.
  for (let round = 0; round < 2; round++) {
    const echoed = chat("a", large, "b");
    const decide = await next();
    assert.equal(handled.length, round);
    decide(null);
    assert.equal(await echoed, `a${large}b`);
  }
});

test("a call that is cancelled during a decision ends once and is not handled", async (context) => {
  const { hooks, next } = gate();
  const events: string[] = [];
  const { connection, handled } = serve(context, hooks, recorder("b", events));
  for (const start of [
    () => connection.unary(ECHO, new Uint8Array(0), {}, () => {}),
    () => connection.stream(CHAT, {}, { message() {}, closed() {} }),
  ]) {
    const call = start();
    const decide = await next();
    call.cancel();
    while (!events.includes("b ended 1 0")) await turn();
    decide(null);
    await turn();
    assert.deepEqual(
      events.splice(0).filter((event) => /admit|ended/.test(event)),
      ["b ended 1 0"],
    );
  }
  assert.deepEqual(handled, []);
});

for (const hook of ["started", "received", "admit", "sent", "ended"] as const)
  test(`an exception in \`${hook}\` is logged, and fails only its call`, async (context) => {
    let isBroken = true;
    const codes: number[] = [];
    const broken = (): null => {
      if (isBroken) throw new Error("a secret");
      return null;
    };
    const { unary, chat, handled, errors } = serve(
      context,
      { ended: (_, code) => codes.push(code) },
      { [hook]: broken },
    );
    assert.equal(await unary("hi"), "internal error");
    assert.equal(handled.length, hook === "sent" || hook === "ended" ? 1 : 0);
    assert.equal(await chat("x"), "internal error");
    isBroken = false;
    assert.deepEqual([await unary("hi"), await chat("x")], ["hi", "x"]);
    assert.deepEqual(codes, [StatusCode.INTERNAL, StatusCode.INTERNAL, StatusCode.OK, StatusCode.OK]);
    assert.deepEqual(errors, Array(2).fill("gRPC interceptor failed: Error: a secret"));
  });

test("an `admit` that rejects or returns no decision fails closed; an observer that rejects is logged", async (context) => {
  const rejecting = (): Promise<never> => Promise.reject(new Error("late"));
  for (const admit of [rejecting, () => undefined as never, async () => true as never]) {
    const { unary, chat, handled, errors } = serve(context, { admit });
    assert.deepEqual([await unary("hi"), await chat("x")], ["internal error", "internal error"]);
    assert.deepEqual([handled, errors.length], [[], 2]);
  }
  const { unary, errors } = serve(context, { ended: rejecting });
  assert.equal(await unary("hi"), "hi");
  assert.deepEqual(errors, ["gRPC interceptor failed: Error: late"]);
});
