/** With NODE_USE_ENV_PROXY, Node sends its own requests to HTTP_PROXY. None of those to a member may follow them. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:http";
import { createServer as createTcpServer, type Server } from "node:net";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { readEvents } from "../../src/harness/stored/run-files.ts";
import { FAULTLINE, Workspace } from "../support/faultline.ts";
import { temporaryFolder } from "../support/resources.ts";

const PLAN = `
name: proxied
seed: 1
members: 1
phases: [{ name: steady, open: { ratePerSecond: 50 }, duration: 3s, mix: { put: 1, get-linearizable: 1 } }]
faults:
  - { failpoint: { point: beforeCommit, sleep: 10ms }, phase: steady, at: 500ms, duration: 1s }
`;

async function listen(t: TestContext, server: Server): Promise<string> {
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close());
  return `http://127.0.0.1:${Object(server.address()).port}`;
}

/** Runs Node behind a proxy that refuses everything, and resolves with the first line of each request to that. */
async function behindProxy(t: TestContext, args: readonly string[]) {
  const proxied: string[] = [];
  const proxy = createTcpServer((socket) =>
    socket
      .on("error", () => undefined)
      .once("data", (request) => {
        proxied.push(request.toString().split("\r")[0]);
        socket.end("HTTP/1.1 502 Bad Gateway\r\nconnection: close\r\n\r\n");
      }),
  );
  const url = await listen(t, proxy);
  const others = Object.entries(process.env).filter(([name]) => !/_proxy$/i.test(name));
  const env = { ...Object.fromEntries(others), NODE_USE_ENV_PROXY: "1", HTTP_PROXY: url, HTTPS_PROXY: url };
  return await new Promise<{ code: unknown; stdout: string; stderr: string; proxied: string[] }>((resolve) =>
    execFile(process.execPath, args, { env }, (error, stdout, stderr) =>
      resolve({ code: error === null ? 0 : error.code, stdout, stderr, proxied }),
    ),
  );
}

test("a run reaches its member's failpoints and metrics, and the API of its proxies, directly", async (t) => {
  const place = new Workspace(PLAN);
  t.after(() => place.remove());
  const args = [FAULTLINE, "run", place.plan, "--proxy", "embedded", "--out", place.reports, "--json"];
  const { stdout, stderr, proxied } = await behindProxy(t, args);
  assert.deepEqual(proxied, []);
  assert.ok(stdout !== "", stderr);
  assert.ok(
    readEvents(place.runs()[0]).some(({ kind }) => kind === "fault-injected"),
    stderr,
  );
});

test("the health check of the images is direct, although Node's global agent is not", async (t) => {
  const url = await listen(
    t,
    createServer((_, response) => response.end()),
  );
  const health = await behindProxy(t, ["docker/server/health.js", url]);
  assert.deepEqual([health.code, health.proxied], [0, []]);
  const { proxied } = await behindProxy(t, ["-e", `http.get("${url}", (response) => response.resume())`]);
  assert.equal(proxied.length, 1);
});

test("the global agent, which testcontainers uses, is direct for the Unix socket that it always gets", async (t) => {
  const socketPath = join(temporaryFolder(t), "engine");
  const engine = createServer((request, response) => response.end(request.url));
  await once(engine.listen(socketPath), "listening");
  t.after(() => engine.close());
  const program = `http.get(${JSON.stringify({ socketPath, path: "/info" })}, (body) => body.pipe(process.stdout))`;
  const { stdout, proxied } = await behindProxy(t, ["-e", program]);
  assert.deepEqual([stdout, proxied], ["/info", []]);
});
