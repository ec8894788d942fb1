/** Reading what the JSON gateway sends. */
import { deepEqual, equal, match, ok } from "node:assert/strict";
import { test } from "node:test";
import { errorOfBody, MalformedResponse, responseOfLine } from "../../../src/harness/load/gateway-response.ts";
import { WatchResponse } from "../../../src/proto/gen/etcdserverpb.ts";

test("a response may have further fields, but no other spelling", () => {
  equal(responseOfLine(WatchResponse, '{"result":{"watch_id":"7","created":false,"later":1}}').watchId, 7n);
  for (const [line, reason] of [
    ['{"result":{"watchId":"7"}}', /watch_id has another name/],
    ['{"result":{"watch_id":7}}', /watch_id is a number, not a string/],
    ['{"result":{"events":[{"type":1}]}}', /events.0.type is a number/],
    ['{"result":null}', /expected an object/],
    ['{"result":{', /no result or error/],
  ] as const) {
    const error = responseOfLine(WatchResponse, line);
    ok(error instanceof MalformedResponse, line);
    match(error.message, reason);
  }
});

test("an error keeps its gRPC status, and a page without one means that the call is missing", () => {
  const bodies = [
    '{"error":"gone","code":5,"message":"gone"}',
    '{"error":{"grpc_code":14,"message":"no leader"}}',
    '{"code":5,"message":"Not Found"}',
    "404 page not found",
  ];
  deepEqual(
    bodies.map((body) => errorOfBody(404, body).code),
    [5, 14, 12, 12],
  );
});
