/** Tests Defragment, Hash and Snapshot over an in-memory gRPC connection, with a fake backend. */
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { type TestContext, test } from "node:test";
import type { Method } from "../../../src/base/codec.ts";
import type { Clock } from "../../../src/env/clock.ts";
import { nodeClock } from "../../../src/env/node/clock.ts";
import { SILENT } from "../../../src/env/trace.ts";
import type { MemberBackend, RequestBackend, SnapshotSource } from "../../../src/etcd/api/backend-interfaces.ts";
import { serveMaintenance } from "../../../src/etcd/api/maintenance.ts";
import { ETCD_ERRORS, type EtcdError } from "../../../src/etcd/errors.ts";
import { type ClientStream, GrpcConnection } from "../../../src/grpc/connection.ts";
import { GrpcServer } from "../../../src/grpc/server.ts";
import { GrpcError } from "../../../src/grpc/status.ts";
import {
  DefragmentRequest,
  HashRequest,
  SnapshotRequest,
  type SnapshotResponse,
} from "../../../src/proto/gen/etcdserverpb.ts";
import { Maintenance } from "../../../src/proto/gen/rpc.ts";
import { ALLOW_ALL } from "../../support/callers.ts";
import { eventually } from "../../support/etcd-server.ts";
import { ManualClock } from "../../support/manual-clock.ts";
import { MemoryStream } from "../../support/memory-stream.ts";

const CHUNK_BYTES = 64 * 1024;

function connect(
  context: TestContext,
  requests: Partial<RequestBackend>,
  clock: Clock = new ManualClock(),
): GrpcConnection {
  const server = new GrpcServer({ trace: SILENT, clock: nodeClock });
  serveMaintenance(server, {} as MemberBackend, requests as RequestBackend, ALLOW_ALL, { quotaBytes: null, clock });
  const [end, accepted] = MemoryStream.pair();
  server.accept(accepted);
  const connection = new GrpcConnection(end, { clock: nodeClock });
  context.after(async () => {
    connection.close();
    await server.close(0);
  });
  return connection;
}

function call<Request, Response>(
  connection: GrpcConnection,
  method: Method<Request, Response>,
  request: Request,
): Promise<Response> {
  return new Promise((resolve, reject) => {
    connection.unary(method, request, { timeoutMs: 10_000 }, (error, response) =>
      error === null ? resolve(response as Response) : reject(error),
    );
  });
}

interface Download {
  readonly messages: SnapshotResponse[];
  stream: ClientStream<SnapshotRequest>;
  /** The stream's status (null for OK), or undefined while it is open. */
  end: GrpcError | null | undefined;
}

function startDownload(connection: GrpcConnection, each: () => void = () => {}): Download {
  const download = { messages: [], end: undefined } as unknown as Download;
  download.stream = connection.stream(
    Maintenance.Snapshot,
    {},
    {
      message: (message) => {
        download.messages.push(message);
        each();
      },
      closed: (error) => {
        download.end = error;
      },
    },
  );
  download.stream.send(SnapshotRequest.create());
  download.stream.end();
  return download;
}

/** A snapshot source that counts its `close` calls. */
type Closable = SnapshotSource & { closed: number };

function fileOf(bytes: number, read: SnapshotSource["read"]): Closable {
  return {
    bytes,
    version: "3.7.0",
    read,
    closed: 0,
    close() {
      this.closed++;
    },
  };
}

const CHUNKS = 100;
const FILE = Uint8Array.from({ length: (CHUNKS - 1) * CHUNK_BYTES + 777 }, (_, i) => (i * 31) ^ (i >> 8));
/** Yields `FILE` in pieces of varying size. */
async function* readFile(): AsyncGenerator<Uint8Array> {
  for (let at = 0, length = 1; at < FILE.length; at += length, length = (length * 3) % 100_003)
    yield FILE.subarray(at, at + length);
}

test("Defragment responds when it is done, or with the reason for its failure", async (context) => {
  let result: EtcdError | null = null;
  let error: Error | null = null;
  const connection = connect(context, {
    defragment: async () => {
      if (error !== null) throw error;
      return result ?? { header: null };
    },
  });
  assert.deepEqual(await call(connection, Maintenance.Defragment, DefragmentRequest.create()), { header: null });
  result = ETCD_ERRORS.stopped;
  await assert.rejects(
    call(connection, Maintenance.Defragment, DefragmentRequest.create()),
    new GrpcError(result.code, result.message),
  );
  error = new Error("no space left on device: for a copy");
  await assert.rejects(
    call(connection, Maintenance.Defragment, DefragmentRequest.create()),
    new GrpcError(2, error.message),
  );
});

test("Hash returns the hash with its revision", async (context) => {
  const header = { clusterId: 1n, memberId: 2n, revision: 3, raftTerm: 4 } as never;
  const connection = connect(context, { hash: async () => ({ header, hash: 4_000_000_000 }) });
  assert.deepEqual(await call(connection, Maintenance.Hash, HashRequest.create()), { header, hash: 4_000_000_000 });
});

test("a snapshot is sent in chunks with decreasing remaining bytes, then its SHA-256, and the file is closed", async (context) => {
  const source = fileOf(FILE.length, readFile);
  const download = startDownload(connect(context, { snapshot: async () => source }));
  await eventually(() => download.end !== undefined, "the stream ends");
  assert.equal(download.end, null);
  const chunks = download.messages.slice(0, -1);
  const file = Buffer.concat(chunks.map(({ blob }) => blob));
  assert.ok(file.equals(FILE));
  assert.deepEqual(download.messages.at(-1)?.blob, new Uint8Array(createHash("sha256").update(FILE).digest()));
  let left = FILE.length;
  for (const { blob, remainingBytes, header, version } of chunks) {
    assert.ok(blob.length <= CHUNK_BYTES);
    left -= blob.length;
    assert.deepEqual([remainingBytes, header, version], [left, null, "3.7.0"]);
  }
  assert.equal(source.closed, 1);
});

test("a snapshot stops when its client stops reading, and a cancellation closes the file", async (context) => {
  let reads = 0;
  const source = fileOf(FILE.length, async function* () {
    for (; reads < CHUNKS; reads++) yield FILE.subarray(reads * CHUNK_BYTES, (reads + 1) * CHUNK_BYTES);
  });
  const download = startDownload(connect(context, { snapshot: async () => source }), () => download.stream.pause());
  await eventually(() => download.messages.length > 0, "the first chunk");
  let before = -1;
  await eventually(() => {
    const isStill = reads === before;
    before = reads;
    return isStill;
  }, "nothing more is read");
  assert.ok(reads < CHUNKS - 20, `${reads} of ${CHUNKS} chunks were read for a client that stopped reading`);
  download.stream.cancel();
  await eventually(() => source.closed === 1, "the file is closed");
});

test("a client that reads nothing for a minute is dropped, and gets the reason when it resumes", async (context) => {
  const clock = new ManualClock();
  const pieces = 32;
  const source = fileOf(pieces * 1024 ** 2, async function* () {
    for (let i = 0; i < pieces; i++) yield new Uint8Array(1024 ** 2);
  });
  let isSlow = true;
  const download = startDownload(
    connect(context, { snapshot: async () => source }, clock),
    () => isSlow && download.stream.pause(),
  );
  const passes = async (ms: number): Promise<void> => {
    await eventually(() => clock.hasTimers, "the server waits for the client");
    clock.advance(ms);
  };
  // Reading occasionally is enough to avoid the stall timeout.
  for (let times = 0; times < 3; times++) {
    await passes(59_000);
    const { length } = download.messages;
    download.stream.resume();
    await eventually(() => download.messages.length > length, "the client reads some more");
  }
  assert.equal(source.closed, 0);
  await passes(80_000);
  await eventually(() => source.closed === 1, "the file is closed");
  isSlow = false;
  download.stream.resume();
  await eventually(() => download.end !== undefined, "the stream ends");
  assert.deepEqual(
    [download.end?.code, download.end?.message],
    [10, "etcdserver: snapshot aborted: the client read nothing for 60 s"],
  );
});

test("a fifth concurrent snapshot is refused until one of the others ends", async (context) => {
  const sources: Closable[] = [];
  const connection = connect(context, {
    snapshot: async () => {
      const source = fileOf(FILE.length, readFile);
      sources.push(source);
      return source;
    },
  });
  const begin = (): Download => {
    const download = startDownload(connection, () => download.stream.pause());
    return download;
  };
  const open = [begin(), begin(), begin(), begin()];
  await eventually(() => open.every(({ messages }) => messages.length > 0), "four are sent");
  const refused = begin();
  await eventually(() => refused.end !== undefined, "the fifth ends");
  assert.deepEqual([refused.end?.code, refused.messages.length, sources.length], [8, 0, 4]);
  assert.match(refused.end?.message ?? "", /^etcdserver: too many concurrent snapshots \(limit: 4\); try again/);
  open[0]?.stream.cancel();
  await eventually(() => sources[0]?.closed === 1, "the file is closed");
  const next = begin();
  await eventually(() => next.messages.length > 0, "the next is sent");
});

test("a cancellation reaches the snapshot's producer, and frees the slot once that has stopped", async (context) => {
  let stop = (): void => {};
  const making: (() => boolean)[] = [];
  const connection = connect(context, {
    snapshot: (isWanted) => {
      making.push(isWanted);
      return new Promise((_, reject) => {
        stop = () => reject(new Error("not wanted"));
      });
    },
  });
  const downloads = Array.from({ length: 4 }, () => startDownload(connection));
  await eventually(() => making.length === 4, "four are being made");
  downloads[3]?.stream.cancel();
  await eventually(() => making[3]?.() === false, "the producer sees the cancellation");
  assert.deepEqual(
    making.map((isWanted) => isWanted()),
    [true, true, true, false],
  );
  const refused = startDownload(connection);
  await eventually(() => refused.end !== undefined, "a fifth is refused");
  stop();
  const next = startDownload(connection);
  await eventually(() => making.length === 5 || next.end !== undefined, "the next gets the free slot");
  assert.equal(next.end, undefined);
});

test("a read error or a backend error ends the snapshot stream with its message", async (context) => {
  const failing = fileOf(FILE.length, async function* () {
    yield FILE.subarray(0, 2 * CHUNK_BYTES);
    throw new Error("the store was closed");
  });
  const cases: readonly (readonly [SnapshotSource | EtcdError, string])[] = [
    [failing, "the store was closed"],
    [ETCD_ERRORS.tooManyRequests, ETCD_ERRORS.tooManyRequests.message],
  ];
  for (const [source, message] of cases) {
    const download = startDownload(connect(context, { snapshot: async () => source }));
    await eventually(() => download.end !== undefined, "the stream ends");
    assert.equal(download.end?.message, message);
  }
  assert.equal(failing.closed, 1);
});
