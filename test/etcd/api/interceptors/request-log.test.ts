/** Tests the "request stats" log lines: for slow requests, and for all at debug level. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Method } from "../../../../src/base/codec.ts";
import { SILENT, type TraceFields } from "../../../../src/env/trace.ts";
import { logAllRequests, logSlowRequests } from "../../../../src/etcd/api/interceptors/request-log.ts";
import {
  AuthenticateRequest,
  PutRequest,
  RangeRequest,
  RangeResponse,
  TxnRequest,
  TxnResponse,
} from "../../../../src/proto/gen/etcdserverpb.ts";
import { Auth, KV, Watch } from "../../../../src/proto/gen/rpc.ts";
import { fromJson } from "../../../../src/proto/json.ts";
import { ManualClock } from "../../../support/manual-clock.ts";
import { callOf, hooksOf } from "./calls.ts";

test("after a stall, ten slow requests are logged and the rest are counted", () => {
  const logged: (TraceFields | undefined)[] = [];
  const clock = new ManualClock();
  const slow = logSlowRequests({ ...SILENT, warn: (_, fields) => logged.push(fields) }, clock, 300);
  const report = (durationMs: number): void => hooksOf(slow, KV.Put).ended?.(callOf(), 0, durationMs);
  report(300);
  hooksOf(slow, Watch.Watch).ended?.(callOf(), 0, 2500);
  assert.equal(logged.length, 0, "neither a request at the threshold nor a stream is slow");
  for (let n = 0; n < 1_000; n++) report(2500);
  assert.equal(logged.length, 10);
  assert.equal(logged[9]?.["left out before"], undefined);
  clock.advance(1_000);
  report(2500);
  report(2500);
  assert.deepEqual([logged[10]?.["left out before"], logged[11]?.["left out before"]], [990, undefined]);
  assert.equal(logged[10]?.["time spent"], "2500.000ms");
});

/** Returns the debug line's fields for one call. Without a response, the call is denied. */
function lineOf<Request, Response>(
  method: Method<Request, Response>,
  request: Request,
  response?: Response,
): TraceFields {
  const lines: (TraceFields | undefined)[] = [];
  const log = logAllRequests({ ...SILENT, debug: (_, fields) => lines.push(fields) }, new ManualClock());
  const [hooks, call] = [hooksOf(log, method), callOf({ user: "u" })];
  hooks.started?.(call);
  hooks.received?.(call, 12);
  hooks.admit?.(call, request);
  if (response !== undefined) hooks.sent?.(call, 44, response);
  hooks.ended?.(call, response === undefined ? 7 : 0, 1_000);
  assert.equal(lines.length, 1);
  return lines[0] ?? {};
}

test("a debug line has etcd's fields, the user and the status", () => {
  const request = fromJson(RangeRequest, '{"key":"YQ==","range_end":"Yg==","limit":2,"sort_order":"DESCEND"}');
  assert.deepEqual(lineOf(KV.Range, request, RangeResponse.create({ count: 3 })), {
    "start time": "2023-11-14T22:13:19.000Z",
    "time spent": "1000.000ms",
    remote: "127.0.0.1:1",
    "response type": "/etcdserverpb.KV/Range",
    "request count": 0,
    "request size": 12,
    "response count": 3,
    "response size": 44,
    "request content": 'key:"a" range_end:"b" limit:2 sort_order:DESCEND',
    user: "u",
    code: "OK",
  });
});

test("a debug line has no value or password, at any depth", () => {
  const [key, value] = ["YQ==", "c2VjcmV0"];
  const compare = [
    { key, target: "VALUE", value },
    { key, target: "MOD", mod_revision: 0 },
  ];
  const failure = [{ request_txn: { success: [{ request_put: { key, value } }] } }];
  const txn = lineOf(KV.Txn, fromJson(TxnRequest, JSON.stringify({ compare, failure })), TxnResponse.create());
  assert.equal(
    txn["request content"],
    'compare:{target:VALUE key:"a" value_size:6} compare:{target:MOD key:"a" mod_revision:0} ' +
      'failure:{request_txn:{success:{request_put:{key:"a" value_size:6}}}}',
  );
  assert.equal(txn["request count"], 1);
  const login = lineOf(Auth.Authenticate, AuthenticateRequest.create({ name: "root", password: "secret" }));
  assert.deepEqual([login["request content"], login["request size"], login["code"]], ["", -1, "PermissionDenied"]);
});

test("a key is escaped, and a long request is cut off", () => {
  const contentOf = (key: Uint8Array): unknown => lineOf(KV.Put, PutRequest.create({ key }))["request content"];
  assert.equal(contentOf(Buffer.from('\0\n"\\é')), String.raw`key:"\x00\x0a\"\\\xc3\xa9"`);
  assert.equal(contentOf(Buffer.alloc(1_000_000, "k")), `key:"${"k".repeat(4_091)}...`);
});
