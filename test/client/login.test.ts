/** A login that several connections share. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type Calls, LoggedInChannel, Login } from "../../src/client/login.ts";
import { GrpcError, StatusCode } from "../../src/grpc/status.ts";
import { Auth, KV, Maintenance } from "../../src/proto/gen/rpc.ts";
import { ManualClock } from "../support/manual-clock.ts";

/** A fake member that holds each login until `go` is called, and then responds with `answer`. */
function member(answer: { readonly token: string } | GrpcError) {
  const waiting: (() => void)[] = [];
  const logins = { count: 0 };
  const go = () => {
    for (const one of waiting.splice(0)) one();
  };
  const unary = (_: unknown, __: unknown, ___: unknown, done: (error: unknown, response: unknown) => void) => {
    logins.count++;
    waiting.push(() => (answer instanceof GrpcError ? done(answer, null) : done(null, answer)));
    return { cancel: () => {} };
  };
  return { go, logins, channel: { unary, stream: assert.fail, close: () => {} } as unknown as Calls };
}

test("concurrent callers share one login, and retry through another member if it fails", async () => {
  const gone = new GrpcError(StatusCode.UNAVAILABLE, "the connection was closed", false);
  const [dead, alive] = [member(gone), member({ token: "t1" })];
  const login = new Login({ username: "u", password: "p" });
  const first = login.begin(dead.channel);
  const others = [login.begin(alive.channel), login.begin(alive.channel)];
  assert.equal(alive.logins.count, 0);
  dead.go();
  assert.equal(((await first) as GrpcError).message, gone.message);
  alive.go();
  assert.deepEqual(await Promise.all(others), ["t1", "t1"]);
  assert.deepEqual([dead.logins.count, alive.logins.count, login.token], [1, 1, "t1"]);
});

test("a call logs in again after each token error of the Maintenance service of etcd 3.4", async () => {
  const errors = ["user name is empty", "invalid auth token", "revision in header is old", "permission denied"];
  let logins = 0;
  const unary = (method: unknown, _: unknown, __: unknown, done: (error: unknown, response: unknown) => void) => {
    if (method === Auth.Authenticate) done(null, { token: `t${++logins}` });
    else done(new GrpcError(StatusCode.UNKNOWN, `auth: ${errors.shift()}`), null);
    return { cancel: () => {} };
  };
  const login = new Login({ username: "u", password: "p" });
  const loggedIn = new LoggedInChannel({ unary } as unknown as Calls, login, new ManualClock());
  const error = await new Promise<GrpcError | null>((done) => loggedIn.unary(Maintenance.Defragment, {}, {}, done));
  assert.deepEqual([error?.message, logins], ["auth: permission denied", 4]);
});

test("a call's timeout also covers its login", async () => {
  const clock = new ManualClock();
  const { channel, logins } = member({ token: "t1" });
  const loggedIn = new LoggedInChannel(channel, new Login({ username: "u", password: "p" }), clock);
  const ended = new Promise<GrpcError | null>((resolve) => {
    loggedIn.unary(KV.Range, KV.Range.request.decode(new Uint8Array()), { timeoutMs: 1000 }, resolve);
  });
  assert.equal(logins.count, 1);
  clock.advance(1000);
  const error = await ended;
  assert.deepEqual([error?.code, error?.reached], [StatusCode.DEADLINE_EXCEEDED, false]);
});
