/** Which failures of a mirror, a proxy, Go's module proxy or a git server get another attempt. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createServer, type RequestListener } from "node:http";
import { createServer as createSecureServer } from "node:https";
import { createServer as createTcpServer } from "node:net";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { onPath } from "../../../../src/harness/host/exec.ts";
import { IDLE_TIMEOUT_MS } from "../../../../src/harness/targets/official/transfer.ts";
import { FAULTLINE } from "../../../support/faultline.ts";
import { UNTRUSTED } from "../../../support/tls.ts";
import { fails, Machine, skip } from "./machine.ts";
import { filesOf, listen, skipPauses } from "./servers.ts";

const options = { skip, timeout: 30_000 };
const OFFICIAL = "etcd@3.7.5+official";
const FILES = ["SHA256SUMS", ".tar.gz"];

const status =
  (code: number, headers = {}): RequestListener =>
  (_, response) =>
    response.writeHead(code, headers).end();
const reset: RequestListener = ({ socket }) => socket.resetAndDestroy();
const cut: RequestListener = ({ socket }) => socket.end("HTTP/1.1 200 OK\r\ncontent-length: 99\r\n\r\npartial");

/** A machine whose mirror responds to the first requests for `file` with `failures`, which it uses up. */
async function flaky(t: TestContext, file: string, failures: RequestListener[]): Promise<Machine> {
  const machine = new Machine(t);
  await machine.publish("3.7.5");
  const server = createServer((request, response) =>
    ((request.url.endsWith(file) && failures.shift()) || filesOf(machine))(request, response),
  );
  machine.environment["FAULTLINE_ETCD_MIRROR"] = `http://127.0.0.1:${await listen(t, server)}`;
  return machine;
}

test("the checksums and the archive each survive two failures, and keep no part of them", options, async (t) => {
  const pauses = skipPauses(t);
  const chunked: RequestListener = (_, response) => response.write("x".repeat(9999), () => response.destroy());
  for (const file of FILES)
    for (const failure of [status(408), status(429), status(500), status(503), reset, cut, chunked]) {
      const machine = await flaky(t, file, [failure, failure]);
      assert.equal((await machine.find(OFFICIAL)).identity.version, "3.7.5");
      assert.deepEqual(pauses.splice(0), [2000, 5000]);
    }
});

test("a stall gets another attempt, before the response and within it", options, async (t) => {
  const stall = (): void => t.mock.timers.tick(IDLE_TIMEOUT_MS);
  const machine = await flaky(t, ".tar.gz", [stall, (_, response) => response.write("x", stall)]);
  t.mock.timers.enable({ apis: ["setTimeout"] });
  skipPauses(t);
  await machine.find(OFFICIAL);
  assert.match(machine.messages[1], /sent nothing for 30 s; .*2 .*3 .* 2 s$/);
});

test("the third failure is the error, and leaves nothing", options, async (t) => {
  skipPauses(t);
  const machine = await flaky(t, ".tar.gz", [cut, reset, status(502)]);
  await assert.rejects(machine.find(OFFICIAL), fails(/^\D*3 .* status 502 for .*: try again later$/));
  assert.deepEqual(machine.downloads(), []);
});

test("Retry-After lengthens a pause, up to a minute", options, async (t) => {
  const pauses = skipPauses(t);
  t.mock.method(Date, "now", () => Date.parse("2027-01-01T00:00:00Z"));
  for (const after of ["17", "Fri, 01 Jan 2027 00:00:09 GMT", "86400", "0", "-5", "soon"])
    await (await flaky(t, "SHA256SUMS", [status(429, { "retry-after": after })])).find(OFFICIAL);
  assert.deepEqual(pauses, [17_000, 9000, 60_000, 2000, 2000, 2000]);
});

test("a missing file, a denial, a wrong checksum and a refused certificate fail at once", options, async (t) => {
  const pauses = skipPauses(t);
  for (const file of FILES)
    for (const failure of [status(404), status(403), (_, response) => response.end("other")])
      await assert.rejects((await flaky(t, file, [failure])).find(OFFICIAL), fails(/has no|403|has the checksum/));
  const machine = new Machine(t);
  machine.environment["FAULTLINE_ETCD_MIRROR"] = `https://127.0.0.1:${await listen(t, createSecureServer(UNTRUSTED))}`;
  await assert.rejects(machine.find(OFFICIAL), fails(/^(?!\D*3 ).* NODE_EXTRA_CA_CERTS$/));
  assert.deepEqual(pauses, []);
});

test("a proxy's own 5xx or reset gets more attempts, and its demand for a password does not", options, async (t) => {
  const pauses = skipPauses(t);
  const machine = new Machine(t);
  // The final dot keeps the name from counting as loopback, which bypasses a proxy.
  machine.environment["FAULTLINE_ETCD_MIRROR"] = "https://localhost.:1";
  const refuses = async (scheme: string, reply: string | Buffer, message: RegExp): Promise<number[]> => {
    const proxy = createTcpServer((socket) =>
      socket.on("error", () => undefined).once("data", () => socket.end(reply)),
    );
    t.after(() => proxy.close());
    await once(proxy.listen(0, "127.0.0.1"), "listening");
    machine.environment["HTTPS_PROXY"] = `${scheme}://me:s3cret@127.0.0.1:${Object(proxy.address()).port}`;
    await assert.rejects(machine.find(OFFICIAL), fails(message));
    return pauses.splice(0);
  };
  const busy = "HTTP/1.1 503 Busy\r\nretry-after: 3\r\n\r\n";
  assert.deepEqual(await refuses("http", busy, /^\D*3 .* \(the proxy responded with status 503\)/), [3000, 5000]);
  assert.deepEqual(await refuses("http", "", /^after 3 .* \(ECONNRESET\)/), [2000, 5000]);
  assert.deepEqual(await refuses("socks5", "", /^\D*3 .* proxy/), [2000, 5000]);
  assert.deepEqual(await refuses("http", "HTTP/1.1 407 No\r\n\r\n", /407\): check the user .* in HTTPS_PROXY$/), []);
  assert.deepEqual(await refuses("http", "HTTP/1.1 403 No\r\n\r\n", / 403\)/), []);
  assert.deepEqual(await refuses("socks5", Buffer.from([5, 255]), /check the user .* in HTTPS_PROXY$/), []);
});

test("the command announces its next attempt, and an interrupt ends the pause", options, async (t) => {
  const machine = await flaky(t, ".tar.gz", [status(503, { "retry-after": "60" })]);
  const args = [FAULTLINE, "run", "steady", "--target", OFFICIAL];
  const child = spawn(process.execPath, args, { env: machine.environment, cwd: machine.folder, signal: t.signal });
  let stderr = "";
  child.stderr.on("data", (text) => {
    stderr += text;
    if (!child.killed && /status 503 for \S+; attempt 2 of 3 follows in 60 s\n/.test(stderr)) child.kill("SIGINT");
  });
  assert.deepEqual([await once(child, "close"), machine.downloads()], [[130, null], []], stderr);
});

for (const [program, version, variable] of [
  ["go", "3.7.5", "GOPROXY"],
  ["git", "3.4.23", "FAULTLINE_ETCD_REPOSITORY"],
]) {
  const path = onPath(program, process.env);
  test(`${program} gets three attempts to fetch a release's source, unless that does not exist`, {
    skip: skip || (path === null && `needs ${program}`),
  }, async (t) => {
    const pauses = skipPauses(t);
    const machine = new Machine(t);
    machine.install(program, `#!/bin/sh\nexec '${path}' "$@"`);
    let respond: RequestListener;
    const server = createServer((request, response) => respond(request, response));
    Object.assign(machine.environment, {
      [variable]: `http://127.0.0.1:${await listen(t, server)}`,
      FAULTLINE_ETCD_MIRROR: "off",
      GOSUMDB: "off",
      GOTOOLCHAIN: "local",
      GOPATH: join(machine.folder, "go"),
    });
    for (const [failure, expected] of [
      [status(503), 2],
      [status(429), 2],
      [reset, 2],
      [cut, 2],
      [status(404), 0],
    ] as const) {
      respond = failure;
      const error = await machine.find(`etcd@${version}`).then(assert.fail, (failed) => failed);
      assert.equal(pauses.splice(0).length, expected, error.message);
    }
    server.closeAllConnections();
    await once(server.close(), "close");
    await assert.rejects(machine.find(`etcd@${version}`), /after 3 attempts, .*connect/);
  });
}
