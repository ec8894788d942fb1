/** TLS streams over real sockets: verification, client authentication, handshake limits and Unix sockets. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { X509Certificate } from "node:crypto";
import { existsSync } from "node:fs";
import net from "node:net";
import { join } from "node:path";
import { after, describe, it } from "node:test";
import tls from "node:tls";
import { nodeStreams } from "../../../src/env/node/streams.ts";
import { type TlsOptions, tlsStreams } from "../../../src/env/node/streams-tls.ts";
import type { ByteStream, StreamAddress, StreamListener } from "../../../src/env/streams.ts";
import { temporaryFolder } from "../../support/resources.ts";
import { CA, CLIENT, EXPIRED, SERVER, UNTRUSTED } from "../../support/tls.ts";

const ANY = { host: "127.0.0.1", port: 0 };

const listeners: StreamListener[] = [];
after(() => Promise.all(listeners.map((listener) => listener.close())));

interface Served {
  readonly address: StreamAddress;
  /** Number of streams accepted so far. */
  accepted(): number;
  /** Resolves with the error of the first failed handshake. */
  readonly failed: Promise<Error>;
  readonly listener: StreamListener;
}

/** Starts an echo server. */
async function serve(options: TlsOptions = SERVER): Promise<Served> {
  let accepted = 0;
  let handshakeFailed = (_remote: string, _error: Error): void => {};
  const failed = new Promise<Error>((resolve) => {
    handshakeFailed = (_remote, error) => resolve(error);
  });
  const listener = await tlsStreams({ ...options, handshakeFailed }).listen(ANY, (stream) => {
    accepted++;
    stream.handle({ data: (bytes) => stream.write(bytes), closed() {} });
  });
  listeners.push(listener);
  return { address: listener.address, accepted: () => accepted, failed, listener };
}

interface Ended {
  readonly connected: boolean;
  readonly text: string;
  readonly code: string | undefined;
}

/** Sends "hello", closes once it is echoed, and reports how the stream ended. */
function hello(stream: ByteStream): Promise<Ended> {
  return new Promise((resolve) => {
    let connected = false;
    let text = "";
    stream.handle({
      connected: () => {
        connected = true;
      },
      data: (bytes) => {
        text += Buffer.from(bytes).toString();
        if (text === "hello") stream.end();
      },
      closed: (error) => resolve({ connected, text, code: (error as NodeJS.ErrnoException | null)?.code }),
    });
    stream.write(Buffer.from("hello"));
  });
}

const GREETED: Ended = { connected: true, text: "hello", code: undefined };

describe("TLS streams", () => {
  it("carry bytes in order both ways, more than any queue holds", async () => {
    const sent = Buffer.alloc(5_000_000);
    for (let i = 0; i < sent.length; i++) sent[i] = (i * 7919) >>> 4;
    const { address } = await serve();
    const stream = tlsStreams({ ca: CA }).connect(address);
    const parts: Uint8Array[] = [];
    let length = 0;
    await new Promise<void>((resolve, reject) => {
      stream.handle({
        data: (bytes) => {
          parts.push(bytes);
          length += bytes.length;
          if (length === sent.length) stream.end();
        },
        closed: (error) => (error === null ? resolve() : reject(error)),
      });
      assert.equal(stream.write(sent), false);
      assert.ok(stream.queuedBytes > 0);
    });
    assert.equal(Buffer.compare(Buffer.concat(parts), sent), 0);
  });

  it("reject a port that is taken", async () => {
    const { address } = await serve();
    await assert.rejects(
      tlsStreams(SERVER).listen(address, () => {}),
      { code: "EADDRINUSE" },
    );
  });

  it("negotiate h2 before HTTP/1.1, and serve clients without ALPN", async () => {
    const { address } = await serve();
    const agreed = (ALPNProtocols: string[] | undefined): Promise<string | false | null> =>
      new Promise((resolve, reject) => {
        const socket = tls.connect({ ...address, ca: CA, ...(ALPNProtocols === undefined ? {} : { ALPNProtocols }) });
        socket.on("error", reject);
        socket.on("data", () => {
          resolve(socket.alpnProtocol);
          socket.destroy();
        });
        socket.write("hello");
      });
    assert.equal(await agreed(["http/1.1", "h2"]), "h2");
    assert.equal(await agreed(["http/1.1"]), "http/1.1");
    assert.equal(await agreed(undefined), false);
    await assert.rejects(agreed(["spdy/3"]), /no application protocol/);
  });

  it("throw for a malformed certificate or a mismatched key", () => {
    assert.throws(() => tlsStreams({ key: SERVER.key, cert: "nonsense" }));
    assert.throws(() => tlsStreams({ key: CLIENT.key, cert: SERVER.cert }));
  });
});

describe("a TLS client", () => {
  it("trusts a certificate from its CA, by address and by name", async () => {
    const { address } = await serve();
    assert.deepEqual(await hello(tlsStreams({ ca: CA }).connect(address)), GREETED);
    assert.deepEqual(await hello(tlsStreams({ ca: CA }).connect({ host: "localhost", port: address.port })), GREETED);
    assert.deepEqual(await hello(tlsStreams({ ca: CA, serverName: "localhost" }).connect(address)), GREETED);
  });

  it("rejects a certificate from an unknown CA", async () => {
    const { address } = await serve();
    const unknown = await hello(tlsStreams({}).connect(address));
    assert.deepEqual(unknown, { connected: false, text: "", code: "UNABLE_TO_VERIFY_LEAF_SIGNATURE" });
    const selfSigned = await serve(UNTRUSTED);
    const self = await hello(tlsStreams({ ca: CA }).connect(selfSigned.address));
    assert.deepEqual(self, { connected: false, text: "", code: "DEPTH_ZERO_SELF_SIGNED_CERT" });
    assert.equal(selfSigned.accepted(), 0);
  });

  it("rejects a certificate for another host", async () => {
    const { address } = await serve();
    const ended = await hello(tlsStreams({ ca: CA, serverName: "elsewhere.test" }).connect(address));
    assert.deepEqual(ended, { connected: false, text: "", code: "ERR_TLS_CERT_ALTNAME_INVALID" });
  });

  it("accepts any certificate with verifyServer: false", async () => {
    const { address } = await serve(UNTRUSTED);
    assert.deepEqual(await hello(tlsStreams({ verifyServer: false }).connect(address)), GREETED);
  });

  it("reports ECONNREFUSED for a closed port", async () => {
    const { address, listener } = await serve();
    await listener.close();
    assert.equal((await hello(tlsStreams({ ca: CA }).connect(address))).code, "ECONNREFUSED");
  });

  it("fails against a plaintext server, and times out against a silent one", async () => {
    const plain = await nodeStreams.listen(ANY, (stream) => {
      stream.handle({ data: () => stream.write(Buffer.from("HTTP/1.1 400 Bad Request\r\n\r\n")), closed() {} });
    });
    const mute = await nodeStreams.listen(ANY, (stream) => stream.handle({ data() {}, closed() {} }));
    listeners.push(plain, mute);
    const refused = await hello(tlsStreams({ ca: CA }).connect(plain.address));
    assert.equal(refused.connected, false);
    assert.match(String(refused.code), /^(EPROTO|ERR_SSL_.*)$/);
    const stream = tlsStreams({ ca: CA, handshakeTimeoutMs: 30 }).connect(mute.address);
    const error = await new Promise<Error | null>((resolve) => stream.handle({ data() {}, closed: resolve }));
    assert.match(String(error), /handshake timed out/);
  });
});

describe("a TLS listener", () => {
  const mutualTls: TlsOptions = { ...SERVER, ca: CA, requireClientCert: true };

  it("that requires client certificates accepts only those from its CA", async () => {
    const { address, accepted } = await serve(mutualTls);
    assert.deepEqual(await hello(tlsStreams({ ca: CA, ...CLIENT }).connect(address)), GREETED);
    assert.equal(accepted(), 1);
    for (const pair of [{}, UNTRUSTED]) {
      const { text } = await hello(tlsStreams({ ca: CA, ...pair }).connect(address));
      assert.equal(text, "");
    }
    assert.equal(accepted(), 1);
  });

  it("reports garbage, resets and idle clients as failed handshakes, and keeps serving", async () => {
    const { address, accepted, failed } = await serve();
    const socket = net.connect(address.port, address.host, () => socket.write("GET /health HTTP/1.1\r\n\r\n"));
    await new Promise((resolve) => socket.on("close", resolve).on("error", () => {}));
    assert.match(String(await failed), /SSL routines/);
    assert.deepEqual(await hello(tlsStreams({ ca: CA }).connect(address)), GREETED);

    const left = await serve();
    const hasty = net.connect(left.address.port, left.address.host, () => hasty.resetAndDestroy());
    assert.equal(((await left.failed) as NodeJS.ErrnoException).code, "ECONNRESET");

    const patient = await serve({ ...SERVER, handshakeTimeoutMs: 30 });
    const mute = net.connect(patient.address.port, patient.address.host);
    await new Promise((resolve) => mute.on("close", resolve).on("error", () => {}));
    assert.equal(((await patient.failed) as NodeJS.ErrnoException).code, "ERR_TLS_HANDSHAKE_TIMEOUT");
    assert.deepEqual([accepted(), left.accepted(), patient.accepted()], [1, 0, 0]);
  });

  it("evicts the oldest pending handshake at its limit, and leaves established streams alone", async () => {
    const evicted: string[] = [];
    const { address } = await serve({
      ...SERVER,
      maxHandshakes: 1,
      handshakeEvicted: (remote) => evicted.push(remote),
    });
    assert.deepEqual(await hello(tlsStreams({ ca: CA }).connect(address)), GREETED);
    const mute = net.connect(address.port, address.host).on("error", () => {});
    const closed = new Promise((resolve) => mute.on("close", resolve));
    await new Promise((resolve) => mute.on("connect", resolve));
    const remote = `127.0.0.1:${mute.localPort}`;
    assert.deepEqual(await hello(tlsStreams({ ca: CA }).connect(address)), GREETED);
    await closed;
    assert.deepEqual(evicted, [remote]);
  });

  it("aborts pending handshakes when it closes, and leaves established streams open", async () => {
    const { address, listener } = await serve();
    const stream = tlsStreams({ ca: CA }).connect(address);
    let received = "";
    const ended = new Promise<Error | null>((resolve) => {
      stream.handle({
        data: (bytes) => {
          received += Buffer.from(bytes).toString();
          if (received === "first") dial();
          else if (received === "firstsecond") stream.end();
        },
        closed: resolve,
      });
    });
    stream.write(Buffer.from("first"));
    const dial = (): void => {
      const mute = net.connect(address.port, address.host, () => {
        // Connections are accepted in order, so once a later stream works, the listener has accepted the silent socket
        // too.
        void hello(tlsStreams({ ca: CA }).connect(address)).then(() => listener.close());
      });
      mute.on("error", () => {});
      mute.on("close", () => stream.write(Buffer.from("second")));
    };
    assert.equal(await ended, null);
    assert.equal(received, "firstsecond");
  });

  it("reports why a client certificate was rejected", async () => {
    const reasonFor = async (pair: object, options: object = {}): Promise<string> => {
      const { address, accepted, failed } = await serve({ ...mutualTls, ...options });
      const { text } = await hello(tlsStreams({ ca: CA, ...pair }).connect(address));
      assert.deepEqual([text, accepted()], ["", 0]);
      return (await failed).message;
    };
    assert.match(await reasonFor({}), /peer did not return a certificate/);
    assert.match(await reasonFor(UNTRUSTED), /failed verification: DEPTH_ZERO_SELF_SIGNED_CERT/);
    assert.match(await reasonFor(EXPIRED), /failed verification: CERT_HAS_EXPIRED/);
    const serial = new X509Certificate(CLIENT.cert).serialNumber.toLowerCase();
    assert.match(await reasonFor(CLIENT, { revoked: () => new Set([serial]) }), new RegExp(`${serial} was revoked`));
    assert.match(await reasonFor(CLIENT, { allowedNames: ["another-name"] }), /none of the allowed names/);
  });

  it("makes a rejected client fail with a bad certificate error", async () => {
    const { address } = await serve(mutualTls);
    const stream = tlsStreams({ ca: CA, ...UNTRUSTED }).connect(address);
    const error = await new Promise<Error | null>((resolve) => stream.handle({ data() {}, closed: resolve }));
    assert.match(String(error), /bad certificate/);
  });

  it("accepts plaintext connections too with alsoPlain", async () => {
    const streams: string[] = [];
    const listener = await tlsStreams({ ...mutualTls, handshakeTimeoutMs: 200 }).listen(
      { ...ANY, alsoPlain: true },
      (stream) => {
        streams.push(stream.remote);
        stream.handle({ data: (bytes) => stream.write(bytes), closed() {} });
      },
    );
    listeners.push(listener);
    assert.deepEqual(await hello(tlsStreams({ ca: CA, ...CLIENT }).connect(listener.address)), GREETED);
    assert.deepEqual(await hello(nodeStreams.connect(listener.address)), GREETED);
    assert.equal(streams.length, 2);
    const mute = net.connect(listener.address.port, listener.address.host);
    await new Promise((resolve) => mute.on("close", resolve).on("error", () => {}));
    assert.equal(streams.length, 2, "an idle client is disconnected");
  });
});

describe("a Unix socket", () => {
  it("carries plain and TLS streams, and replaces a stale socket file", async (context) => {
    const folder = temporaryFolder(context);
    const address = { host: "", port: 0, path: join(folder, "socket") };
    const script = `require("net").createServer().listen(${JSON.stringify(address.path)}, () => process.kill(process.pid, "SIGKILL"))`;
    spawnSync(process.execPath, ["-e", script]);
    assert.ok(existsSync(address.path));
    for (const [network, dialling] of [
      [nodeStreams, nodeStreams],
      [tlsStreams(SERVER), tlsStreams({ ca: CA, serverName: "localhost" })],
    ] as const) {
      const listener = await network.listen(address, (stream) => {
        stream.handle({ data: (bytes) => stream.write(bytes), closed() {} });
      });
      assert.deepEqual(await hello(dialling.connect(address)), GREETED);
      await assert.rejects(
        network.listen(address, () => {}),
        { code: "EADDRINUSE" },
      );
      await listener.close();
    }
  });
});
