/** Tests the `grpc_server_*` metrics. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { ETCD_ERRORS } from "../../../../src/etcd/errors.ts";
import { PutRequest, RangeRequest } from "../../../../src/proto/gen/etcdserverpb.ts";
import { KV } from "../../../../src/proto/gen/rpc.ts";
import { type Served, serve } from "../fake-member.ts";

async function readSeries(served: Served, series: string): Promise<number> {
  const line = (await served.http("GET /metrics")).split("\n").find((text) => text.startsWith(`${series} `));
  assert.ok(line !== undefined, `${series} is missing`);
  return Number(line.slice(series.length));
}

const RANGE = 'grpc_method="Range",grpc_service="etcdserverpb.KV",grpc_type="unary"';
const WATCH = 'grpc_method="Watch",grpc_service="etcdserverpb.Watch",grpc_type="bidi_stream"';
const SNAPSHOT = 'grpc_method="Snapshot",grpc_service="etcdserverpb.Maintenance",grpc_type="server_stream"';

test("every method has its series from the start, with 0 for each code", async (context) => {
  const served = serve(context);
  for (const labels of [RANGE, WATCH, SNAPSHOT]) {
    assert.equal(await readSeries(served, `grpc_server_started_total{${labels}}`), 0);
    for (const code of ["OK", "Canceled", "Unavailable", "Unauthenticated"])
      assert.equal(await readSeries(served, `grpc_server_handled_total{grpc_code="${code}",${labels}}`), 0);
    assert.equal(await readSeries(served, `grpc_server_handling_seconds_count{${labels}}`), 0);
  }
});

test("calls are counted by status code, and messages by number and size", async (context) => {
  const served = serve(context);
  const request = RangeRequest.create({ key: new Uint8Array(100) });
  await served.call(KV.Range, request);
  assert.equal(await readSeries(served, `grpc_server_handled_total{grpc_code="OK",${RANGE}}`), 1);
  await served.call(KV.Range, request);
  served.fake.requests = { ...served.fake.requests, range: () => ETCD_ERRORS.noLeader };
  await assert.rejects(served.call(KV.Range, request));
  served.fake.requests = { ...served.fake.requests, put: () => new Promise(() => {}) };
  served.connection.unary(KV.Put, PutRequest.create({ key: new Uint8Array(1) }), {}, () => {}).cancel();
  await served.call(KV.Range, request).catch(() => {});
  assert.equal(await readSeries(served, `grpc_server_started_total{${RANGE}}`), 4);
  assert.equal(await readSeries(served, `grpc_server_handled_total{grpc_code="OK",${RANGE}}`), 2);
  assert.equal(await readSeries(served, `grpc_server_handled_total{grpc_code="Unavailable",${RANGE}}`), 2);
  const cancelled = RANGE.replace("Range", "Put");
  assert.equal(await readSeries(served, `grpc_server_handled_total{grpc_code="Canceled",${cancelled}}`), 1);
  assert.equal(await readSeries(served, `grpc_server_msg_received_total{${RANGE}}`), 4);
  assert.equal(await readSeries(served, `grpc_server_msg_sent_total{${RANGE}}`), 2);
  assert.equal(await readSeries(served, `grpc_server_handling_seconds_count{${RANGE}}`), 4);
  const bytes = 4 * RangeRequest.encode(request).length;
  assert.ok((await readSeries(served, "etcd_network_client_grpc_received_bytes_total")) >= bytes);
  assert.ok((await readSeries(served, "etcd_network_client_grpc_sent_bytes_total")) > 0);
});

test("a counter is selected by its name, with its help and type", async (context) => {
  const name = "etcd_network_client_grpc_sent_bytes_total";
  const text = await serve(context).http(`GET /metrics?name[]=${name}&name[]=etcd_server_has_leader`);
  assert.match(text, new RegExp(`\n# HELP ${name} The .*\n# TYPE ${name} counter\n${name} 0\n`));
  assert.match(text, /^etcd_server_has_leader \d$/m);
  assert.doesNotMatch(text, /grpc_server_|received_bytes/);
});
