/** Tunnels through proxies. They depend on details of Node's sockets, so a new release of Node can break them. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer as createHttpServer, request as httpRequest } from "node:http";
import { createServer as createHttpsServer, request as httpsRequest } from "node:https";
import { connect, createServer, type Server, type Socket } from "node:net";
import { text } from "node:stream/consumers";
import { type TestContext, test } from "node:test";
import { isMainThread, parentPort, Worker, workerData } from "node:worker_threads";
import { connectionOptions, connectTo } from "../../../src/harness/host/connect.ts";
import { REPLY, replyTo } from "../../../src/harness/runtimes/process/socks-messages.ts";
import { CA, SERVER } from "../../support/tls.ts";

/** How long a busy client gives the server to respond to a handshake. */
const BUSY_MS = 200;

async function portOf(server: Server): Promise<number> {
  await once(server.listen(0, "127.0.0.1"), "listening");
  return Object(server.address()).port;
}

/** Runs on a thread of its own, so that it responds while the client is busy. */
async function serve(): Promise<void> {
  const https = await portOf(createHttpsServer(SERVER, (_, response) => response.end("served")));
  const tunnel = (socket: Socket, reply: string | Uint8Array): void => {
    const upstream = connect(https, "127.0.0.1", () => socket.write(reply));
    for (const end of [socket, upstream]) end.on("error", () => undefined);
    socket.pipe(upstream).pipe(socket);
  };
  const http = createHttpServer().on("connect", (_, socket) => tunnel(socket, "HTTP/1.1 200 OK\r\n\r\n"));
  const socks = createServer((socket) =>
    socket.once("data", () => {
      socket.write(REPLY.noPassword);
      socket.once("data", () => tunnel(socket, replyTo("connected")));
    }),
  );
  parentPort.postMessage({ https, http: await portOf(http), socks5: await portOf(socks) });
}

/** A proxy that gives the head of each CONNECT request to `onRequest`. */
async function rawProxy(t: TestContext, onRequest: (head: string, socket: Socket) => void): Promise<URL> {
  const proxy = createServer((socket) => socket.once("data", (head) => onRequest(String(head), socket)));
  t.after(() => proxy.close());
  return new URL(`http://127.0.0.1:${await portOf(proxy)}`);
}

if (!isMainThread && workerData === "servers") await serve();
else {
  for (const scheme of ["http", "socks5"])
    test(`a server that responds at once is reached through a ${scheme} proxy`, async (t) => {
      const servers = new Worker(new URL(import.meta.url), { workerData: "servers", execArgv: [] });
      t.after(() => servers.terminate());
      const [ports] = await once(servers, "message");
      const server = new URL(`https://localhost:${ports.https}`);
      const proxy = new URL(`${scheme}://127.0.0.1:${ports[scheme]}`);
      const request = httpsRequest(server, connectionOptions(server, { proxy, tls: { ca: CA }, signal: t.signal }));
      const onSocket = request.onSocket.bind(request);
      request.onSocket = (...args) => {
        Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, BUSY_MS);
        onSocket(...args);
      };
      const [response] = await once(request.end(), "response");
      assert.equal(await text(response), "served");
    });

  test("a tunnel to an IPv6 address names it in brackets, and carries plain HTTP too", async (t) => {
    const proxy = await rawProxy(t, (head, socket) => {
      socket.write("HTTP/1.1 200 OK\r\n\r\n");
      socket.once("data", () => socket.end(`HTTP/1.1 200 OK\r\n\r\n${head.split("\r\n", 1)[0]}`));
    });
    const server = new URL("http://[::1]:1");
    const request = httpRequest(server, connectionOptions(server, { proxy, signal: t.signal }));
    const [response] = await once(request.end(), "response");
    assert.equal(await text(response), "CONNECT [::1]:1 HTTP/1.1");
  });

  test("a silent proxy is left at the timeout", async (t) => {
    const server = new URL("https://localhost:1");
    const route = { proxy: await rawProxy(t, () => undefined), timeoutMs: 20, signal: t.signal };
    const request = httpsRequest(server, connectionOptions(server, route));
    await assert.rejects(once(request.end(), "response"), { code: "ETIMEDOUT" });
  });

  test("a server without a port has that of its scheme, and none in the Host header", async (t) => {
    const heads: string[] = [];
    const proxy = await rawProxy(t, (head, socket) => socket.end(heads.push(head) && "HTTP/1.1 403 No\r\n\r\n"));
    const server = new URL("https://api.test");
    const request = httpsRequest(server, connectionOptions(server, { proxy, signal: t.signal }));
    await assert.rejects(once(request.end(), "response"), { status: 403 });
    assert.match(heads[0], /^CONNECT api\.test:443 /);
    assert.equal(request.getHeader("host"), "api.test");
  });

  test("a SOCKS4 proxy gets an address and the user, and a SOCKS4a proxy gets the name", async (t) => {
    for (const [scheme, destination] of [
      ["socks4", "\x7f\0\0\x01me\0"],
      ["socks4a", "\0\0\0\x01me\0localhost\0"],
    ]) {
      const requests: string[] = [];
      const { host } = await rawProxy(t, (head, socket) => socket.end(requests.push(head) && "\0\x5b\0\0\0\0\0\0"));
      const route = { proxy: new URL(`${scheme}://me@${host}`), signal: t.signal };
      await assert.rejects(connectTo(new URL("http://localhost:1"), route), { status: 502 });
      assert.deepEqual(requests, [`\x04\x01\0\x01${destination}`]);
    }
  });
}
