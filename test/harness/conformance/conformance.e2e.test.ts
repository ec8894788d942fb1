/** Tests `faultline conformance` on real servers: a correct one, a broken one, and one that is not disposable. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { after, describe, test } from "node:test";
import { toMessage } from "../../../src/client/request.ts";
import { GrpcError, StatusCode } from "../../../src/grpc/status.ts";
import { completeRows, selectRows } from "../../../src/harness/conformance/catalogue.ts";
import type { ConformanceResult } from "../../../src/harness/conformance/conformance.ts";
import { textOf } from "../../../src/harness/conformance/pattern.ts";
import { cleanUp, runRows } from "../../../src/harness/conformance/runner.ts";
import { Scope } from "../../../src/harness/conformance/scope.ts";
import { type Channel, channelTo, Store } from "../../../src/harness/conformance/store.ts";
import { createRequest } from "../../../src/harness/conformance/watcher.ts";
import { type RangeResponse, WatchRequest, type WatchResponse } from "../../../src/proto/gen/etcdserverpb.ts";
import { type Event, EventType } from "../../../src/proto/gen/mvccpb.ts";
import { KV, Lease, Watch } from "../../../src/proto/gen/rpc.ts";
import { eventually, freePorts, ServerProcess } from "../../support/etcd-server.ts";
import { faultline, Workspace } from "../../support/faultline.ts";
import type { Owner } from "../../support/owner.ts";
import { wrongPartOf } from "./differences.ts";

const place = new Workspace();
after(() => place.remove());

async function conformance(...args: readonly string[]) {
  const common = ["--duration", "0s", "--out", place.reports, "--json"];
  const { code, stdout, stderr } = await faultline("conformance", ...common, ...args);
  const result = JSON.parse(stdout) as ConformanceResult & { readonly report: string };
  return { ...result, code, stderr, rows: result.targets[0]?.rows ?? [] };
}

async function serve(owner: Owner): Promise<string> {
  const [clientPort = 0] = await freePorts(owner, 1);
  const server = new ServerProcess(owner, { clientPort });
  server.start();
  await server.ready();
  return server.clientUrl;
}

function storeOn(owner: Owner, channel: Channel, prefix = "/test/", isDisposable = true): Store {
  owner.after(async () => channel.close());
  return new Store({ channels: [channel], scope: new Scope(prefix), isDisposable, timeoutMs: 30_000 });
}

async function observe(store: Store, id: string) {
  const context = { store, loadMs: 0, outage: null, signal: new AbortController().signal };
  return [...(await runRows(selectRows({ only: [id] }), context)).values()][0];
}

describe("faultline conformance", { concurrency: true }, () => {
  test("etcd-ts supports the cluster-wide rows", async () => {
    const selection = ["--only", "cluster-wide", "--skip", "slow"];
    const junit = join(place.folder, "junit.xml");
    const { code, rows, report, stderr } = await conformance(...selection, "--members", "1", "--junit", junit);
    const others = rows.filter(({ status }) => status !== "supported").map(({ id, detail }) => `${id}: ${detail}`);
    assert.deepEqual([others, code], [[], 0], stderr);
    assert.equal(rows.length, selectRows({ only: ["cluster-wide"], skip: ["slow"] }).length);
    assert.match(readFileSync(junit, "utf8"), new RegExp(`tests="${rows.length + 1}" failures="0" errors="0"`));
    assert.match(readFileSync(report, "utf8"), /compact\.range/);
  });

  test("a server that ignores comparisons is wrong, with the request and both responses", async () => {
    const args = ["--target", "mutant:ignore-compares", "--members", "1", "--only", "txn.create-conflict,txn.create"];
    const { code, rows, targets } = await conformance(...args);
    assert.deepEqual([code, rows.map(({ status }) => status)], [2, ["supported", "wrong"]]);
    const { request, expected, actual } = rows[1]?.exchanges.at(-1) ?? {};
    assert.match(JSON.stringify(request), /"target":"MOD".*"mod_revision":0.*"request_put"/);
    assert.deepEqual(expected, { succeeded: false, responses: [] });
    assert.match(JSON.stringify(actual), /"succeeded":true/);
    const { profile, answer, failed } = targets[0].verdicts[1];
    assert.deepEqual([profile, answer, failed], ["kubernetes", "no", ["txn.create-conflict"]]);
  });

  test("with --against, only a row that the previous build passes can fail", async () => {
    const args = ["--target", "mutant:ignore-compares", "--members", "1", "--only", "txn.create-conflict,txn.create"];
    const unchanged = await conformance(...args, "--against", "mutant:ignore-compares");
    assert.deepEqual([unchanged.code, unchanged.outcome.waived], [0, [{ by: "unchanged-row", count: 1 }]]);
    assert.equal(unchanged.targets[0]?.verdicts[0]?.answer, "no");
    assert.equal((await conformance(...args, "--against", "ts")).code, 2);
    assert.equal((await faultline("conformance", "--only", "range.key", "--against", "ts=/nonexistent")).code, 69);
  });

  test("on an external cluster, only the run's own keys are touched, and they are removed", async (t) => {
    const url = await serve(t);
    const store = storeOn(t, channelTo(url, {}));
    const { id: lease } = await store.unary(Lease.LeaseGrant, { ttl: 3600 });
    for (const key of ["/a", "/p", "/p0", "compact_rev_key", "~"])
      await store.unary(KV.Put, { key, value: key, lease });
    const everything = { key: "\0", rangeEnd: "\0" };
    const before = await store.unary(KV.Range, everything);
    const callsBefore = await callCounts(url);

    const target = ["--target", `endpoints=${url}`, "--prefix", "/p/"];
    const waiting = ["lease.expiry", "lease.renewal"];
    const [{ code, rows }] = await Promise.all([
      conformance(...target, "--skip", waiting.join(",")),
      // These rows take seconds each, so they run beside the command, as it would run them.
      ...waiting.map(async (id) => {
        const own = storeOn(t, channelTo(url, {}), `/p/conformance-${id}/`, false);
        await observe(own, id);
        assert.equal(await cleanUp(own), null);
      }),
    ]);

    const called = [...(await callCounts(url))].filter(([name, count]) => count > (callsBefore.get(name) ?? 0));
    assert.deepEqual(
      called.map(([name]) => name).sort(),
      `Campaign Check DeleteRange Leader LeaseGrant LeaseKeepAlive LeaseRevoke LeaseTimeToLive Lock Observe Proclaim Put
      Range RangeStream Resign Status Txn Unlock Watch`.split(/\s+/),
    );
    assert.deepEqual((await store.unary(KV.Range, everything)).kvs, before.kvs);
    assert.deepEqual((await store.unary(Lease.LeaseLeases, {})).leases, [{ id: lease }]);
    // The server's own history shows every key that was written, and that nothing was compacted.
    const written: string[] = [];
    await store.unary(KV.Put, { key: "end" });
    const message = ({ events }: WatchResponse): void => {
      for (const { kv } of events) written.push(textOf(kv?.key ?? new Uint8Array()));
    };
    const history = createRequest({ ...everything, startRevision: 1 });
    store.stream(Watch.Watch, { message, closed() {} }).send(toMessage(WatchRequest, history, "watch"));
    await eventually(() => written.at(-1) === "end", "the whole history");
    const foreign = written.filter((key) => !key.startsWith("/p/conformance-"));
    assert.deepEqual(foreign, [...before.kvs.map(({ key }) => textOf(key)), "end"]);

    const clusterWide = completeRows({}).filter((row) => row.clusterWide);
    assert.deepEqual(
      rows.filter(({ status }) => status !== "supported").map(({ id, cause }) => [id, cause]),
      clusterWide.map(({ id }) => [id, "not-disposable"]),
    );
    assert.equal(code, 3);
  });

  test("the guarantee rows catch the faults that were found in kine and grpc-proxy", async (t) => {
    const url = await serve(t);
    for (const [id, distortion, detail] of DISTORTIONS) {
      const observation = await observe(storeOn(t, distorted(channelTo(url, {}), distortion())), id);
      assert.equal(observation?.status, "wrong", `${id}: ${observation?.detail}`);
      assert.match(wrongPartOf(observation), detail);
    }
  });

  test("the rows of the profile kubernetes catch what breaks kube-apiserver's watches and lists", async (t) => {
    const url = await serve(t);
    const onDeletes = (change: (event: Event) => Event[]): Channel =>
      distorted(channelTo(url, {}), (path, _, response) => {
        if (path !== Watch.Watch.path) return response;
        const { events } = response as WatchResponse;
        const changed = events.flatMap((event) => (event.type === EventType.DELETE ? change(event) : event));
        return { ...(response as WatchResponse), events: changed };
      });
    const streamsEndWith = (code: StatusCode): Channel => ({
      ...distorted(channelTo(url, {}), (_path, _request, response) => response),
      stream(_method, _options, handler) {
        queueMicrotask(() => handler.closed(new GrpcError(code, "not supported")));
        return { send() {}, end() {}, cancel() {} } as never;
      },
    });
    for (const [i, [id, channel, expected]] of (
      [
        ["lease.expiry", onDeletes((event) => [{ ...event, prevKv: null }]), /^wrong: .*prev_kv null$/],
        ["compact.watch-delete", onDeletes(() => []), /^wrong: .*events 1$/],
        ["range.stream", streamsEndWith(StatusCode.UNKNOWN), /^wrong: .*UNKNOWN.*UNIMPLEMENTED/],
        ["range.stream", streamsEndWith(StatusCode.UNIMPLEMENTED), /^unsupported/],
      ] as const
    ).entries()) {
      const observation = await observe(storeOn(t, channel, `/test-${i}/`), id);
      assert.match(`${observation?.status}: ${wrongPartOf(observation)}`, expected);
      assert.ok(selectRows({ only: ["kubernetes"] }).some((row) => row.id === id));
    }
  });

  test("etcd-ts ends the watches that require a leader when it loses its quorum", async () => {
    const { code, rows, stderr } = await conformance("--only", "quorum", "--timeout", "60s");
    assert.deepEqual([code, rows.map(({ status, detail }) => [status, detail])], [0, [["supported", ""]]], stderr);
  });
});

/** How often the server says that each gRPC method was called. */
async function callCounts(url: string): Promise<ReadonlyMap<string, number>> {
  const text = await (await fetch(`${url}/metrics`)).text();
  const lines = text.matchAll(/^grpc_server_started_total\{.*grpc_method="(\w+)".*\} (\d+)$/gm);
  return new Map([...lines].map(([, name = "", count]) => [name, Number(count)]));
}

/** Replaces a response. Returning null drops a stream's message. */
type Distortion = (path: string, request: unknown, response: unknown) => unknown;

function distorted(channel: Channel, distort: Distortion): Channel {
  return {
    callUnary: async (method, request, options) =>
      distort(method.path, request, await channel.callUnary(method, request, options)) as never,
    stream: (method, options, handler) =>
      channel.stream(method, options, {
        closed: (error) => handler.closed(error),
        message(response) {
          const changed = distort(method.path, null, response);
          if (changed !== null) handler.message(changed as never);
        },
      }),
    close: () => channel.close(),
  };
}

function onProgress(change: (response: WatchResponse) => unknown): () => Distortion {
  return () => (path, _, response) =>
    path === Watch.Watch.path && (response as WatchResponse).watchId === -1n
      ? change(response as WatchResponse)
      : response;
}

function atRevision<Response extends Pick<RangeResponse, "header">>(response: Response, revision: number): Response {
  return { ...response, header: { ...response.header, revision } };
}

const DISTORTIONS: readonly (readonly [id: string, create: () => Distortion, detail: RegExp])[] = [
  [
    "consistency.lists",
    () => (path, _, response) =>
      path === KV.Range.path ? { ...(response as object), kvs: (response as RangeResponse).kvs.slice(1) } : response,
    /lists differ from the state at their revision/,
  ],
  [
    "consistency.concurrent-puts",
    () => {
      let first: unknown;
      return (path, _, response) => {
        if (path === KV.Put.path) first ??= response;
        return path === KV.Put.path ? first : response;
      };
    },
    /kvs\[0\]\.value /,
  ],
  [
    "consistency.serializable",
    () => (_, request, response) =>
      (request as { serializable?: boolean }).serializable ? atRevision(response as RangeResponse, 1) : response,
    /header\.revision 1$/,
  ],
  ["delivery.progress-not-behind", onProgress((response) => atRevision(response, 1)), /revision 1$/],
  [
    "delivery.progress-not-ahead",
    onProgress((response) => atRevision(response, 2 ** 40)),
    new RegExp(`revision ${2 ** 40}$`),
  ],
  ["watch.progress-request", onProgress(() => null), /no response to 20 progress requests/],
];
