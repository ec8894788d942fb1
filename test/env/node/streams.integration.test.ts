/** Plain TCP streams over real sockets. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { nodeStreams } from "../../../src/env/node/streams.ts";
import type { ByteStream } from "../../../src/env/streams.ts";

const ANY = { host: "127.0.0.1", port: 0 };

/** Everything a stream receives until it closes. */
function receive(stream: ByteStream): Promise<{ readonly bytes: Buffer; readonly error: Error | null }> {
  return new Promise((resolve) => {
    const parts: Uint8Array[] = [];
    stream.handle({
      data: (bytes) => parts.push(bytes),
      closed: (error) => resolve({ bytes: Buffer.concat(parts), error }),
    });
  });
}

describe("TCP streams", () => {
  it("carry bytes in order both ways and close cleanly", async () => {
    const answer = Buffer.alloc(3_000_000, "answer");
    const listener = await nodeStreams.listen(ANY, (stream) => {
      stream.handle({
        data() {
          stream.write(answer);
          stream.end();
        },
        closed() {},
      });
    });
    const client = nodeStreams.connect(listener.address);
    const received = receive(client);
    client.write(Buffer.from("question"));
    const { bytes, error } = await received;
    assert.equal(error, null);
    assert.equal(Buffer.compare(bytes, answer), 0);
    await listener.close();
  });

  it("buffer writes while the receiver is paused, and signal when drained", async () => {
    let accepted: ByteStream | null = null;
    let received = 0;
    const listener = await nodeStreams.listen(ANY, (stream) => {
      accepted = stream;
      stream.handle({ data: (bytes) => (received += bytes.length), closed() {} });
      stream.pause();
    });
    const client = nodeStreams.connect(listener.address);
    const total = 64 * 1024 * 1024;
    await new Promise<void>((resolve) => {
      client.handle({
        data() {},
        connected() {
          assert.equal(client.write(Buffer.alloc(total)), false);
          setImmediate(() => {
            assert.ok(client.queuedBytes > 0);
            const resume = (): void => {
              if (accepted === null) setImmediate(resume);
              else accepted.resume();
            };
            resume();
          });
        },
        drained: () => resolve(),
        closed() {},
      });
    });
    assert.equal(client.queuedBytes, 0);
    while (received < total) await new Promise((resolve) => setImmediate(resolve));
    client.destroy();
    await listener.close();
  });

  it("report a refused connection once, with the system's code", async () => {
    const listener = await nodeStreams.listen(ANY, () => {});
    await listener.close();
    const { error } = await receive(nodeStreams.connect(listener.address));
    assert.equal((error as NodeJS.ErrnoException).code, "ECONNREFUSED");
  });

  it("reject a port that is taken", async () => {
    const listener = await nodeStreams.listen(ANY, () => {});
    await assert.rejects(
      nodeStreams.listen(listener.address, () => {}),
      { code: "EADDRINUSE" },
    );
    await listener.close();
  });
});

describe("TCP streams that bypass Node's stream machinery", () => {
  it("keep the order of small writes across full buffers and pauses, and never reuse received bytes", async () => {
    const sent = Buffer.from(Uint32Array.from({ length: 4_000_000 }, (_, i) => i).buffer);
    let done = (_: Buffer): void => {};
    const received = new Promise<Buffer>((resolve) => (done = resolve));
    const listener = await nodeStreams.listen(ANY, (stream) => {
      const parts: Uint8Array[] = [];
      let isPaused = false;
      stream.handle({
        data(bytes) {
          assert.ok(!isPaused, "no data arrives during a pause");
          if (parts.push(bytes) % 3 !== 0) return;
          isPaused = true;
          stream.pause();
          setImmediate(() => {
            isPaused = false;
            stream.resume();
          });
        },
        closed: () => done(Buffer.concat(parts)),
      });
    });
    const client = nodeStreams.connect(listener.address);
    await new Promise<void>((connected) => client.handle({ connected, data() {}, closed() {} }));
    for (let at = 0; at < sent.length; at += 3001) client.write(sent.subarray(at, at + 3001));
    assert.ok(client.queuedBytes > 0, "the kernel's buffer has filled up");
    client.end(60_000);
    assert.equal(Buffer.compare(await received, sent), 0);
    await listener.close();
  });

  it("notice a close while paused", async () => {
    let closed = (): void => {};
    const noticed = new Promise<void>((resolve) => (closed = resolve));
    const listener = await nodeStreams.listen(ANY, (stream) => {
      stream.handle({ data() {}, closed });
      stream.pause();
    });
    const client = nodeStreams.connect(listener.address);
    client.handle({ connected: () => client.destroy(), data() {}, closed() {} });
    await noticed;
    await listener.close();
  });
});
