/** Connecting to a named context with each kind of credentials, against a fake API server on 127.0.0.1. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { createServer as createHttpServer, type IncomingMessage, type ServerResponse } from "node:http";
import { createServer } from "node:https";
import { type AddressInfo, connect, createServer as createTcpServer, type Server, type Socket } from "node:net";
import { delimiter, join } from "node:path";
import { type TestContext, test } from "node:test";
import type { TLSSocket } from "node:tls";
import { KubernetesApi } from "../../../../src/harness/runtimes/kubernetes/api/api.ts";
import { refusalText } from "../../../../src/harness/runtimes/kubernetes/api/failures.ts";
import { openWebSocket } from "../../../../src/harness/runtimes/kubernetes/api/websocket.ts";
import { connectionSettings } from "../../../../src/harness/runtimes/kubernetes/settings.ts";
import { parseRequest, REPLY, replyTo } from "../../../../src/harness/runtimes/process/socks-messages.ts";
import { CA, CLIENT, SERVER } from "../../../support/tls.ts";
import { temporaryDirectory } from "../../cluster/support.ts";

const V1 = "client.authentication.k8s.io/v1";

/** What the fake API server saw of a request. */
interface Seen {
  readonly url: string;
  readonly headers: Readonly<Record<string, readonly string[]>>;
  readonly hasCertificate: boolean;
}

async function listen(t: TestContext, server: Server): Promise<number> {
  t.after(() => server.close());
  await once(server.listen(0, "127.0.0.1"), "listening");
  return (server.address() as AddressInfo).port;
}

/** Echoes each request, but rejects tokens that start with "old", and every WebSocket. */
function echo({ url, headers, headersDistinct, socket }: IncomingMessage, response: ServerResponse): void {
  const refused = headers.upgrade === undefined ? 200 : 418;
  response.writeHead(headers.authorization?.startsWith("Bearer old") ? 401 : refused, {
    date: "Thu, 01 Jan 2015 00:00:00 GMT",
  });
  response.end(JSON.stringify({ url, headers: headersDistinct, hasCertificate: (socket as TLSSocket).authorized }));
}

async function setUp(t: TestContext) {
  const folder = temporaryDirectory(t);
  const port = await listen(t, createServer({ ...SERVER, ca: CA, requestCert: true, rejectUnauthorized: false }, echo));
  const write = (name: string, content: string | object): string => {
    writeFileSync(join(folder, name), typeof content === "string" ? content : JSON.stringify(content), { mode: 0o700 });
    return join(folder, name);
  };
  write("ca.pem", CA);
  const configure = (user: object, cluster: object = {}): string =>
    write("config", {
      clusters: [
        { name: "c", cluster: { server: `https://127.0.0.1:${port}`, "certificate-authority": "ca.pem", ...cluster } },
      ],
      users: [{ name: "u", user }],
      contexts: [{ name: "named", context: { cluster: "c", user: "u" } }],
    });
  const open = (user: object, cluster: object = {}, environment: NodeJS.ProcessEnv = {}): KubernetesApi => {
    const settings = connectionSettings(
      { context: "named", kubeconfig: configure(user, cluster), retryTimeoutMs: 0 },
      {},
    );
    return new KubernetesApi(settings, environment, () => undefined);
  };
  /** A plugin that records its KUBERNETES_EXEC_INFO, and prints the next of `results` each time. */
  const plugin = (...results: readonly object[]): object => {
    write("runs", "");
    const cases = results.map((status, i) => `${i + 1}) printf %s '${JSON.stringify({ status })}';;`).join(" ");
    write("login", `#!/bin/sh\necho "$KUBERNETES_EXEC_INFO" >>"$RUNS"\ncase $(($(wc -l <"$RUNS"))) in ${cases} esac`);
    return {
      apiVersion: V1,
      command: "./login",
      interactiveMode: "Never",
      env: [{ name: "RUNS", value: join(folder, "runs") }],
    };
  };
  const runs = (): readonly string[] => readFileSync(join(folder, "runs"), "utf8").split("\n").slice(0, -1);
  return { port, write, configure, open, plugin, runs };
}

const get = (api: KubernetesApi): Promise<Seen> => api.call<Seen>("GET", "/a");
const sent = async (api: KubernetesApi): Promise<string | undefined> => (await get(api)).headers["authorization"]?.[0];

test("the named context is merged from all files, and the first definition of a name decides", async (t) => {
  const { port, write, configure } = await setUp(t);
  const first = write(
    "first",
    "current-context: current\ncontexts: [{ name: current }]\nclusters:\nusers: [{ name: u, user: { token: first, exec: null } }]",
  );
  const KUBECONFIG = [
    first,
    "absent",
    configure({ token: "second" }, { server: `https://127.0.0.1:${port}/prefix/` }),
  ].join(delimiter);
  const open = (context: string) =>
    new KubernetesApi(connectionSettings({ context }, {}), { KUBECONFIG }, () => undefined);
  assert.throws(() => open("other"), /^PlanError: .*"other" .* current, named$/);
  assert.throws(() => open("current"), /server URL/);
  const api = open("named");
  assert.deepEqual([(await get(api)).url, await sent(api)], ["/prefix/a", "Bearer first"]);
  assert.equal(new Date(api.serverTimeMs ?? 0).getUTCFullYear(), 2015);
});

test("a server's certificate is verified, and plain HTTP gets no secret unless it is marked as insecure", async (t) => {
  const { open } = await setUp(t);
  await assert.rejects(
    get(open({}, { "certificate-authority": "" })),
    /cannot reach the API server of context named .*certificate/,
  );
  await assert.rejects(get(open({}, { "tls-server-name": "other.test" })), /does not match certificate's altnames/);
  await get(open({}, { "certificate-authority": "", "insecure-skip-tls-verify": true }));
  assert.throws(() => open({}, { "insecure-skip-tls-verify": true }), /certificate-authority .*insecure/);
  const server = `http://127.0.0.1:${await listen(t, createHttpServer(echo))}`;
  assert.equal(await sent(open({ token: "t" }, { server })), undefined);
  assert.equal(await sent(open({ token: "t" }, { server, "insecure-skip-tls-verify": true })), "Bearer t");
});

test("no message quotes a secret of the kubeconfig, and a trailing document marker is accepted", async (t) => {
  const { open, write, configure } = await setUp(t);
  const from = (kubeconfig: string) =>
    new KubernetesApi(connectionSettings({ context: "named", kubeconfig }, {}), {}, () => undefined);
  for (const value of ["*SECRET", ">SECRET"])
    assert.throws(
      () => from(write("bad", `password: ${value}`)),
      /^PlanError: cannot read .*: invalid YAML( at line 1)?$/,
    );
  assert.doesNotMatch(open({}, { server: "https://u:SECRET@127.0.0.1:1" }).client.description, /SECRET/);
  const marked = write("marked", `${readFileSync(configure({ token: "t" }), "utf8")}\n---\n`);
  assert.equal(await sent(from(marked)), "Bearer t");
});

test("client certificates, passwords, stored tokens and impersonation are sent", async (t) => {
  const { open, write, plugin } = await setUp(t);
  write("client.pem", CLIENT.cert);
  for (const user of [
    { "client-certificate": "client.pem", "client-key-data": btoa(CLIENT.key) },
    { exec: plugin({ clientCertificateData: CLIENT.cert, clientKeyData: CLIENT.key }) },
  ])
    assert.equal((await get(open(user, {}, process.env))).hasCertificate, true);
  assert.equal(await sent(open({ username: "a", password: "b" })), `Basic ${btoa("a:b")}`);
  assert.equal(await sent(open({ "auth-provider": { name: "oidc", config: { "id-token": "id" } } })), "Bearer id");
  const as = { as: "ci", "as-uid": "7", "as-groups": ["a", "b"], "as-user-extra": { "x.test/scope": ["s"] } };
  const { headers } = await get(open(as));
  assert.deepEqual(
    ["user", "uid", "group", "extra-x.test%2fscope"].map((name) => headers[`impersonate-${name}`]),
    [["ci"], ["7"], ["a", "b"], ["s"]],
  );
  assert.throws(() => open({ "as-groups": ["a"] }), /\(as\)/);
});

test("after a 401, a token file and the kubeconfig are read again, but not for another server", async (t) => {
  const { open, write, configure } = await setUp(t);
  write("token", "old\n");
  const fromFile = open({ tokenFile: "token" });
  await assert.rejects(get(fromFile), { message: refusalText("named", 401, "") });
  write("token", "new\n");
  assert.equal(await sent(fromFile), "Bearer new");
  const inline = open({ token: "old" });
  configure({ token: "another cluster's" }, { server: "https://127.0.0.1:1" });
  await assert.rejects(get(inline), { message: refusalText("named", 401, "") });
  configure({ token: "new" });
  assert.equal(await sent(inline), "Bearer new");
});

test("a plugin runs once for all requests, and again after a 401 or when its token has expired", async (t) => {
  const { open, plugin, runs, port } = await setUp(t);
  const exec = plugin(
    { token: "expired", expirationTimestamp: "2001-01-01T00:00:00Z" },
    { token: "old" },
    { token: "new" },
  );
  const extensions = [{ name: "client.authentication.k8s.io/exec", extension: { audience: "a" } }];
  const api = open({ exec: { ...exec, provideClusterInfo: true } }, { extensions }, process.env);
  assert.equal(await sent(api), "Bearer expired");
  assert.deepEqual(await Promise.all([sent(api), sent(api), sent(api)]), Array(3).fill("Bearer new"));
  assert.equal(runs().length, 3);
  const cluster = {
    server: `https://127.0.0.1:${port}`,
    "certificate-authority-data": btoa(CA),
    config: { audience: "a" },
  };
  assert.deepEqual(JSON.parse(runs()[0] ?? ""), {
    kind: "ExecCredential",
    apiVersion: V1,
    spec: { interactive: false, cluster },
  });
  assert.equal(await sent(open({ token: "static", exec })), "Bearer static");

  const forExec = open({ exec: plugin({ token: "old" }, { token: "new" }) }, {}, process.env);
  await assert.rejects(openWebSocket(forExec, "/exec", t.signal, assert.fail as () => never), /418: .*Bearer new/);
});

test("a plugin's failure is one line without its output, and a login ends with the client", async (t) => {
  const { open, write } = await setUp(t);
  const apiWith = (script: string) =>
    open({ exec: { command: write("login", `#!/bin/sh\n${script}`) } }, {}, process.env);
  await assert.rejects(
    get(apiWith("echo session expired >&2; exit 3")),
    /credentials of context named: \S+ ended with exit code 3: session expired$/,
  );
  await assert.rejects(get(apiWith("echo secret")), /login (?!.*secret).*ExecCredential(?!.*secret)/);
  await assert.rejects(
    get(open({ exec: { command: "./absent", installHint: "see\nthe wiki" } })),
    /absent is not installed: see the wiki$/,
  );
  await assert.rejects(get(open({ exec: { command: "./login", interactiveMode: "Always" } })), /needs a terminal/);
  const waiting = apiWith("exec sleep 600");
  const login = get(waiting);
  waiting.client.close();
  await assert.rejects(login, /cannot get the credentials/);
});

test("requests and WebSockets take HTTPS_PROXY or a SOCKS proxy, which resolves the server's name", async (t) => {
  const { open, port } = await setUp(t);
  const destinations: string[] = [];
  const tunnel = (socket: Socket, destination: string, reply: string | Uint8Array): void => {
    destinations.push(destination);
    const upstream = connect(port, "127.0.0.1");
    for (const end of [socket, upstream]) end.on("error", () => undefined);
    socket.write(reply);
    socket.pipe(upstream).pipe(socket);
  };
  const http = createHttpServer().on("connect", ({ url = "" }, socket) =>
    tunnel(socket as Socket, url, "HTTP/1.1 200 OK\r\n\r\n"),
  );
  const socks = createTcpServer((socket) =>
    socket.once("data", () => {
      socket.write(REPLY.noPassword);
      socket.once("data", (bytes) =>
        tunnel(socket, Object(parseRequest(bytes)).message.destination, replyTo("connected")),
      );
    }),
  );
  const cluster = { server: `https://api.localhost:${port}`, "tls-server-name": "127.0.0.1" };
  for (const HTTPS_PROXY of [`127.0.0.1:${await listen(t, http)}`, `socks5://127.0.0.1:${await listen(t, socks)}`]) {
    const api = open({ token: "t" }, cluster, { HTTPS_PROXY });
    assert.equal(await sent(api), "Bearer t");
    await assert.rejects(openWebSocket(api, "/exec", t.signal, assert.fail as () => never), /responds with 418/);
  }
  assert.deepEqual(destinations, Array(4).fill(`api.localhost:${port}`));
});

test("a kubeconfig and a token file that PowerShell has saved as UTF-16 are read", async (t) => {
  const folder = temporaryDirectory(t);
  const save = (name: string, text: string): string => {
    writeFileSync(join(folder, name), `\ufeff${text}\r\n`, "utf16le");
    return join(folder, name);
  };
  const server = `http://127.0.0.1:${await listen(t, createHttpServer(echo))}`;
  const config = {
    clusters: [{ name: "c", cluster: { server, "insecure-skip-tls-verify": true } }],
    users: [{ name: "u", user: { tokenFile: save("token", "t") } }],
    contexts: [{ name: "named", context: { cluster: "c", user: "u" } }],
  };
  const settings = connectionSettings({ context: "named", kubeconfig: save("config", JSON.stringify(config)) }, {});
  assert.equal(await sent(new KubernetesApi(settings, {}, () => undefined)), "Bearer t");
});
