/** `faultline doctor` with a fake PATH and fake Docker engines. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { chmodSync, existsSync, mkdirSync, mkdtempSync, readdirSync, writeFileSync } from "node:fs";
import { createServer, type RequestListener } from "node:http";
import { cpus } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { diagnosisText } from "../../../src/commands/doctor/doctor.ts";
import type { Prerequisite } from "../../../src/commands/doctor/finding.ts";
import { fakeAffinityOption, fakeQuotaOption } from "../../support/fake-quota.ts";
import { FAULTLINE } from "../../support/faultline.ts";
import { nightlyCases } from "../../support/nightly.ts";
import { NO_DOWNLOADS } from "../../support/no-downloads.ts";
import { temporaryFolder } from "../../support/resources.ts";
import { assertShows } from "../../support/shown.ts";

const folder = temporaryFolder();

const ABSENT_ENGINE = `unix://${join(folder, "absent.sock")}`;

interface DoctorRun {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

/** Runs `faultline doctor` with only `programs` on the PATH, each given as the body of a shell script. */
async function doctor(
  options: { readonly programs?: Readonly<Record<string, string>>; readonly environment?: NodeJS.ProcessEnv },
  ...args: readonly string[]
): Promise<DoctorRun> {
  const bin = mkdtempSync(join(folder, "bin-"));
  for (const [name, script] of Object.entries(options.programs ?? {})) {
    writeFileSync(join(bin, name), `#!/bin/sh\n${script}\n`);
    chmodSync(join(bin, name), 0o755);
  }
  const environment = { ...NO_DOWNLOADS, PATH: bin, HOME: bin, DOCKER_HOST: ABSENT_ENGINE, ...options.environment };
  const child = spawn(process.execPath, [FAULTLINE, "doctor", ...args], {
    cwd: folder,
    env: environment,
    stdio: ["ignore", "pipe", "pipe"],
  });
  let stdout = "";
  let stderr = "";
  child.stdout.on("data", (text: Buffer) => {
    stdout += text.toString();
  });
  child.stderr.on("data", (text: Buffer) => {
    stderr += text.toString();
  });
  const [code] = (await once(child, "close")) as [number | null];
  return { code, stdout, stderr };
}

function findings({ stdout }: DoctorRun): ReadonlyMap<string, Prerequisite> {
  const { findings: all } = JSON.parse(stdout) as { findings: Prerequisite[] };
  return new Map(all.map((finding) => [finding.name, finding]));
}

/** The last line of the text, which says whether the machine is ready. */
function conclusionOf(ready: boolean): string {
  return `${diagnosisText({ ready, findings: [{ name: "", state: "ok", remedy: null }] })
    .split("\n")
    .at(-1)}\n`;
}
const FAKES = {
  docker: 'echo "Docker version 27.5.1, build 9f9e405"',
  etcd: 'printf "etcd Version: 3.6.5\\nGit SHA: abc\\nGo Version: go1.24.4\\n"',
  etcdctl: 'printf "etcdctl version: 3.6.5\\nAPI version: 3.6\\n"',
  go: 'echo "go version go1.26.8 linux/amd64"',
  "toxiproxy-server": 'echo "toxiproxy-server version 2.12.0"',
  chromium: 'echo "complaint" >&2; echo "Chromium 156.0.8078.79 built on Debian GNU/Linux 12 (bookworm)"',
};

test("a machine with nothing but Node can run a plan, and gets a fix for each missing tool", async () => {
  const { code, stdout, stderr } = await doctor({});
  assert.equal(code, 0, stderr + stdout);
  assert.match(stdout, /^ok {7}node {7}\d+\.\d+\.\d+$/m);
  // On macOS, Chrome is found outside the PATH.
  const browser = existsSync("/Applications/Google Chrome.app") ? [] : ["chromium"];
  for (const name of ["docker", "etcd", "etcdctl", "go", "toxiproxy", ...browser])
    assert.match(stdout, new RegExp(`^missing {2}${name} +\\S.*\\n +\\S.*\\n +\\S.*$`, "m"), name);
  assert.ok(stdout.endsWith(conclusionOf(true)), stdout);
  // The third column starts at the same position in every row.
  const columns = stdout.split("\n").flatMap((line) => /^(?:ok|poor|missing) +\S+ +/.exec(line)?.[0].length ?? []);
  assert.deepEqual([...new Set(columns)].length, 1, stdout);
  assert.equal(stdout.includes("\u001b"), false, "no colour without a terminal");
  assert.deepEqual(
    readdirSync(folder).filter((name) => !name.startsWith("bin-")),
    [],
    "no files are left behind",
  );
});

test("tools on the PATH are listed with version and path, as are cached etcd builds", async () => {
  const home = mkdtempSync(join(folder, "bin-home-"));
  const release = join(home, ".cache", "faultline", "etcd", "3.7.3");
  mkdirSync(release, { recursive: true });
  writeFileSync(join(release, "etcd"), "");
  const run = await doctor({ programs: FAKES, environment: { HOME: home } }, "--json");
  assert.equal(run.code, 0, run.stderr);
  const found = findings(run);
  for (const [name, version] of [
    ["etcd", "3.6.5"],
    ["etcdctl", "3.6.5"],
    ["go", "1.26.8"],
    ["toxiproxy", "2.12.0"],
    ["chromium", "156.0.8078.79"],
  ] as const) {
    const finding = found.get(name);
    assert.equal(finding?.state, "ok", name);
    assert.equal(finding.figures["version"], version);
    assert.match(finding.found, /^\S+ \(\/.*\/bin-[^/]+\/[\w-]+\)/);
  }
  assert.equal(found.get("etcd")?.figures["built"], "3.7.3");
  assertShows(found.get("etcd").found, "3.7.3");
  const docker = found.get("docker");
  assert.equal(docker?.state, "missing", "a client is not enough");
  assertShows(docker.found, "27.5.1", `${ABSENT_ENGINE} (DOCKER_HOST)`);
});

test("a tool that fails or prints no version is rated poor, and its last output is shown", async () => {
  const run = await doctor(
    { programs: { etcd: "echo broken library >&2; exit 127", go: "echo hello", etcdctl: "kill -9 $$" } },
    "--json",
  );
  assert.equal(run.code, 0);
  const found = findings(run);
  assert.match(found.get("etcd")?.found ?? "", /\b127: broken library$/);
  assert.equal(found.get("go")?.figures["version"], null);
  assert.match(found.get("etcdctl")?.found ?? "", /SIGKILL/);
  for (const name of ["etcd", "go", "etcdctl"]) assert.equal(found.get(name)?.state, "poor");
});

test("a CPU quota of half a core is poor, however many cores the node has", async () => {
  const cores = findings(await doctor({ environment: { NODE_OPTIONS: fakeQuotaOption(0.5) } }, "--json")).get("cores");
  assert.deepEqual([cores?.state, cores?.figures["usableCores"]], ["poor", 0.5]);
  assert.match(cores?.found ?? "", /^0\.5 /);
  assert.match(cores?.remedy ?? "", /CPU limit/);
});

test("CPUs that the affinity mask lists, but that are not online, are no cores", async () => {
  const cores = findings(await doctor({ environment: { NODE_OPTIONS: fakeAffinityOption("0-4095") } }, "--json")).get(
    "cores",
  );
  assert.ok(cores?.figures["usableCores"] <= cpus().length, cores?.found);
});

test("--json gives each finding a state, a needed flag, descriptions and machine-readable details", async () => {
  const run = await doctor({}, "--json");
  const diagnosis = JSON.parse(run.stdout) as Record<string, unknown>;
  assert.deepEqual(Object.keys(diagnosis), ["faultlineVersion", "platform", "ready", "findings"]);
  assert.equal(diagnosis["ready"], true);
  const found = findings(run);
  assert.deepEqual(
    [...found.keys()],
    [
      "node",
      "cores",
      "memory",
      "disk",
      "ports",
      "nftables",
      "docker",
      "etcd",
      "etcdctl",
      "go",
      "toxiproxy",
      "chromium",
    ],
  );
  for (const finding of found.values()) {
    assert.deepEqual(Object.keys(finding).sort(), ["enables", "figures", "found", "name", "needed", "remedy", "state"]);
    assert.ok(["ok", "poor", "missing"].includes(finding.state));
    assert.equal(finding.remedy === null, finding.state === "ok", finding.name);
  }
  const needed = [...found.values()].filter((finding) => finding.needed).map(({ name }) => name);
  assert.deepEqual(needed, ["node", "disk", "ports"]);
  const { fsyncP50Ns, fsyncP99Ns, filesystem } = found.get("disk")?.figures ?? {};
  assert.equal(typeof filesystem, "string");
  // Both fsync percentiles are null if the disk is too slow to measure.
  assert.ok(fsyncP50Ns === null || Number(fsyncP99Ns) >= Number(fsyncP50Ns), `${fsyncP50Ns} ${fsyncP99Ns}`);
  assert.ok(
    Number(found.get("memory")?.figures["totalBytes"]) >= Number(found.get("memory")?.figures["availableBytes"]),
  );
});

test("an unwritable report directory gives exit code 69 and a fix", async () => {
  const file = join(folder, "bin-file");
  writeFileSync(file, "");
  const { code, stdout } = await doctor({}, "--out", join(file, "reports"));
  assert.equal(code, 69);
  assert.match(stdout, /^missing {2}disk .*ENOTDIR.*\n.*\n.* --out$/m);
  assert.ok(stdout.endsWith(conclusionOf(false)), stdout);
});

test("the disk probe leaves an existing directory unchanged, and does not create a missing one", async () => {
  const out = mkdtempSync(join(folder, "bin-out-"));
  const { code } = await doctor({}, "--out", out);
  assert.equal(code, 0);
  assert.deepEqual(readdirSync(out), []);
  await doctor({}, "--out", join(out, "not", "yet"));
  assert.equal(existsSync(join(out, "not")), false);
});

/** Starts a fake Docker engine on the Unix socket `at`, or on a port of 127.0.0.1. */
async function engine(context: TestContext, listener: RequestListener, at?: string): Promise<string> {
  const server = createServer(listener);
  if (at === undefined) server.listen(0, "127.0.0.1");
  else server.listen(at);
  await once(server, "listening");
  context.after(async () => {
    server.closeAllConnections();
    await new Promise((resolve) => server.close(resolve));
  });
  const address = server.address();
  return typeof address === "object" && address !== null ? `tcp://127.0.0.1:${address.port}` : `unix://${at}`;
}

const HEALTHY: RequestListener = (request, response) => {
  if (request.url === "/_ping") return void response.end("OK");
  assert.equal(`${request.method} ${request.url}`, "GET /version");
  response.end(JSON.stringify({ Version: "20.10.24+dfsg1", ApiVersion: "1.41", Os: "linux", Arch: "amd64" }));
};

async function dockerFinding(host: string): Promise<Prerequisite> {
  const run = await doctor({ environment: { DOCKER_HOST: host } }, "--json");
  assert.equal(run.code, 0, run.stderr);
  return findings(run).get("docker") as Prerequisite;
}

test("the engine at DOCKER_HOST is queried over a Unix socket or TCP, without the CLI", async (t) => {
  const socket = await engine(t, HEALTHY, join(folder, "bin-engine.sock"));
  const port = await engine(t, HEALTHY);
  for (const host of [socket, port]) {
    const { state, found, figures } = await dockerFinding(host);
    assert.equal(state, "ok", found);
    assertShows(found, "20.10.24+dfsg1", "1.41", host, "DOCKER_HOST");
    const setting = "DOCKER_HOST";
    assert.deepEqual(figures, { host, setting, version: "20.10.24+dfsg1", apiVersion: "1.41", clientVersion: null });
  }
});

test("a hanging, failing or unreachable engine is reported without blocking the command", async (t) => {
  const hangs = await engine(t, () => undefined);
  const stalls = await engine(t, (_, response) => response.write("{"));
  const fails = await engine(t, (_, response) => response.writeHead(500).end("no"));
  const talks = await engine(t, (_, response) => response.end("<html>"));
  for (const [host, cause] of [
    ...nightlyCases([hangs, /\b5 s\b/]),
    [stalls, /\b5 s\b/],
    [fails, /\b500: no$/],
    [talks, /\bDocker engine$/],
    ["tcp://127.0.0.1:1", /\bconnections$/],
    ["fd://", /unix:\/\/.*tcp:\/\/.*ssh:\/\//],
  ] as const) {
    const finding = await dockerFinding(host);
    assert.equal(finding.state, "missing");
    assertShows(finding.found, `${host} (DOCKER_HOST)`);
    assert.match(finding.found, cause);
  }
});
