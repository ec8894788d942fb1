/**
 * Selecting the engine from the user's Docker settings. All engines here are mocks, on 127.0.0.1 or on Unix sockets.
 */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { createHash } from "node:crypto";
import { mkdirSync, writeFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { type TestContext, test } from "node:test";
import { fileURLToPath } from "node:url";
import { engineEndpoints } from "../../../../../src/harness/runtimes/docker/engine/context.ts";
import { pingEngine } from "../../../../../src/harness/runtimes/docker/engine/ping.ts";
import { CA, CLIENT, SERVER, UNTRUSTED } from "../../../../support/tls.ts";
import { temporaryDirectory } from "../../../cluster/support.ts";
import { type MockEngine, mockEngine } from "../mock-engine.ts";

/** Resolves with "HOST (SETTING)" of the engine that responds, or with the reasons why none does. */
async function found(environment: NodeJS.ProcessEnv): Promise<string> {
  const answer = await pingEngine(environment);
  return answer.kind === "none" ? answer.reasons.join("; ") : `${answer.endpoint.host} (${answer.endpoint.setting})`;
}

function writeCertificates(folder: string, pair: typeof CLIENT = CLIENT): void {
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, "ca.pem"), CA);
  writeFileSync(join(folder, "cert.pem"), pair.cert);
  writeFileSync(join(folder, "key.pem"), pair.key);
}

/** Writes a context as `docker context create` does. Returns the folder for its certificates. */
function writeContext(folder: string, name: string, endpoint: object): string {
  const id = createHash("sha256").update(name).digest("hex");
  mkdirSync(join(folder, "contexts", "meta", id), { recursive: true });
  const meta = { Name: name, Metadata: {}, Endpoints: { docker: endpoint } };
  writeFileSync(join(folder, "contexts", "meta", id, "meta.json"), JSON.stringify(meta));
  return join(folder, "contexts", "tls", id, "docker");
}

/**
 * Writes an `ssh` that connects every host to `socket`, except that it fails for "unknown-host". Returns the folder to
 * put on the PATH.
 */
function fakeSsh(t: TestContext, socket: string): string {
  const folder = temporaryDirectory(t);
  const bridge = `const s = require("node:net").connect(${JSON.stringify(socket)}); process.stdin.pipe(s).pipe(process.stdout);`;
  const script = `#!/bin/sh
case "$*" in *unknown-host*) echo "Host key verification failed." >&2; exit 255;; esac
echo "$@" >> ${folder}/asked
exec ${process.execPath} -e '${bridge}'
`;
  writeFileSync(join(folder, "ssh"), script, { mode: 0o755 });
  return folder;
}

test("by default the system socket is tried, and the user's sockets if they exist", (t) => {
  const home = temporaryDirectory(t);
  const hosts = (environment: NodeJS.ProcessEnv): string[] => engineEndpoints(environment).map(({ host }) => host);
  assert.deepEqual(hosts({ HOME: home, XDG_RUNTIME_DIR: home }), ["unix:///var/run/docker.sock"]);
  writeFileSync(join(home, "docker.sock"), "");
  const both = ["unix:///var/run/docker.sock", `unix://${join(home, "docker.sock")}`];
  assert.deepEqual(hosts({ HOME: home, XDG_RUNTIME_DIR: home, DOCKER_HOST: "", DOCKER_CONTEXT: "" }), both);
  assert.deepEqual(hosts({ HOME: home, XDG_RUNTIME_DIR: home, DOCKER_CONTEXT: "default" }), both);
});

test("any value of DOCKER_TLS_VERIFY enables TLS, with certificates from each supported folder", async (t) => {
  const tls = { ...SERVER, ca: CA, requestCert: true, rejectUnauthorized: true };
  const host = `tcp://${(await mockEngine(t, { tls })).at}`;
  const named = `${host} (DOCKER_HOST)`;
  const home = temporaryDirectory(t);
  for (const place of [".docker", "config", "certificates"]) writeCertificates(join(home, place));
  const environment = { HOME: home, DOCKER_HOST: host };
  for (const word of ["1", "true", "yes"])
    assert.equal(await found({ ...environment, DOCKER_TLS_VERIFY: word, DOCKER_CERT_PATH: "" }), named);
  const elsewhere = { DOCKER_HOST: host, DOCKER_TLS_VERIFY: "1", HOME: "/nowhere" };
  assert.equal(await found({ ...elsewhere, DOCKER_CONFIG: join(home, "config") }), named);
  assert.equal(await found({ ...elsewhere, DOCKER_CERT_PATH: join(home, "certificates") }), named);
  assert.match(await found(elsewhere), /\(DOCKER_HOST\) cannot be reached: .*certificate/);
  assert.match(await found(environment), /responds|cannot be reached|hang up/, "without TLS");

  const untrusted = `tcp://${(await mockEngine(t, { tls: UNTRUSTED })).at}`;
  assert.match(await found({ ...environment, DOCKER_HOST: untrusted, DOCKER_TLS_VERIFY: "1" }), /certificate/);
  assert.match(await found({ ...environment, DOCKER_HOST: untrusted, DOCKER_TLS: "1" }), /\(DOCKER_HOST\)$/);
});

test("a context from DOCKER_CONTEXT or config.json is used, and DOCKER_HOST overrides it", async (t) => {
  const [used, named, secure, host] = [
    await mockEngine(t),
    await mockEngine(t),
    await mockEngine(t, { tls: SERVER }),
    await mockEngine(t),
  ];
  const home = temporaryDirectory(t);
  const folder = join(home, ".docker");
  writeContext(folder, "used", { Host: `tcp://${used.at}` });
  writeContext(folder, "named", { Host: `tcp://${named.at}` });
  writeCertificates(writeContext(folder, "secure", { Host: `tcp://${secure.at}` }));
  writeContext(folder, "careless", { Host: `tcp://${secure.at}`, SkipTLSVerify: true });
  writeFileSync(join(folder, "config.json"), JSON.stringify({ currentContext: "used" }));
  const environment = { HOME: home };
  assert.equal(await found(environment), `tcp://${used.at} (docker context use used)`);
  assert.equal(await found({ DOCKER_CONFIG: folder }), `tcp://${used.at} (docker context use used)`);
  const by = (context: string): NodeJS.ProcessEnv => ({ ...environment, DOCKER_CONTEXT: context });
  assert.equal(await found(by("named")), `tcp://${named.at} (DOCKER_CONTEXT)`);
  assert.equal(await found(by("secure")), `tcp://${secure.at} (DOCKER_CONTEXT)`);
  assert.equal(await found(by("careless")), `tcp://${secure.at} (DOCKER_CONTEXT)`);
  assert.equal(await found({ ...by("named"), DOCKER_HOST: host.at }), `${host.at} (DOCKER_HOST)`);
  const absent = 'there is no Docker context "absent" (DOCKER_CONTEXT); docker context ls shows them';
  assert.equal(await found(by("absent")), absent);
  writeFileSync(join(folder, "config.json"), "{");
  assert.match(await found(environment), new RegExp(`^${RegExp.escape(join(folder, "config.json"))} .*JSON`));
});

test("testcontainers' own settings are ignored in favour of the Docker CLI's engine", async (t) => {
  const home = temporaryDirectory(t);
  const trap = await mockEngine(t);
  const properties = `tc.host=tcp://${trap.at}\ndocker.host=tcp://${trap.at}\n`;
  writeFileSync(join(home, ".testcontainers.properties"), properties);
  writeCertificates(join(home, ".docker"));
  const socket = await mockEngine(t, { socket: join(home, "engine.sock") });
  const plain = await mockEngine(t);
  const secure = await mockEngine(t, { tls: SERVER });
  const ssh = fakeSsh(t, socket.at);
  const connect = (environment: NodeJS.ProcessEnv): Promise<{ readonly stdout: string; readonly stderr: string }> => {
    const program = fileURLToPath(new URL("./connect-main.js", import.meta.url));
    const PATH = [ssh, process.env["PATH"]].join(delimiter);
    return new Promise((resolve) => {
      execFile(process.execPath, [program], { env: { HOME: home, PATH, ...environment } }, (_, stdout, stderr) =>
        resolve({ stdout, stderr }),
      );
    });
  };
  const engines: readonly (readonly [string, MockEngine, NodeJS.ProcessEnv?])[] = [
    [`unix://${socket.at}`, socket],
    [`tcp://${plain.at}`, plain],
    [`tcp://${secure.at}`, secure, { DOCKER_TLS_VERIFY: "true" }],
    ["ssh://me@127.0.0.1:2222", socket],
  ];
  for (const [url, engine, more] of engines) {
    engine.requests.length = 0;
    const { stdout, stderr } = await connect({ DOCKER_HOST: url, ...more });
    assert.notEqual(stdout, "", stderr);
    const { client, ...rest } = JSON.parse(stdout) as Record<string, unknown>;
    assert.deepEqual(rest, { url, address: "127.0.0.1", bindAddress: "127.0.0.1", version: "28.1.0", changed: false });
    assert.match(String(client), /^unix:\/\/.*\.sock$/);
    assert.ok(engine.requests.includes("GET /info"), url);
  }
  const behindNat = await connect({ DOCKER_HOST: `tcp://${plain.at}`, FAULTLINE_DOCKER_BIND_ADDRESS: "192.0.2.7" });
  assert.match(behindNat.stdout, /"address":"127\.0\.0\.1","bindAddress":"192\.0\.2\.7"/);
  assert.deepEqual(trap.requests, []);
  const { stderr } = await connect({ DOCKER_HOST: "ssh://unknown-host" });
  assert.match(stderr, /ssh:\/\/unknown-host \(DOCKER_HOST\) Host key verification failed\./);
});

test("an engine that responds to the ping has a minute for its version, and is then silent, not absent", async (t) => {
  const engine = await mockEngine(t);
  const pingWithVersionAfter = (delayMs: number): ReturnType<typeof pingEngine> => {
    engine.requests.length = 0;
    t.mock.restoreAll();
    t.mock.method(AbortSignal, "timeout", (timeoutMs: number) =>
      engine.requests.length > 0 && timeoutMs < delayMs ? AbortSignal.abort() : t.signal,
    );
    return pingEngine({ DOCKER_HOST: `tcp://${engine.at}` });
  };
  assert.equal((await pingWithVersionAfter(59_000)).kind, "engine");
  assert.deepEqual(engine.requests, ["GET /_ping", "GET /version"]);
  const reasons = [`tcp://${engine.at} (DOCKER_HOST) does not respond within 60 s`];
  assert.deepEqual(await pingWithVersionAfter(61_000), { kind: "none", reasons, isDenied: false, isSilent: true });
});
