/** Tests `faultline up`: its example commands, member restarts, signals and cleanup. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import {
  chmodSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { basename, dirname, join } from "node:path";
import { after, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { shellWord } from "../../../src/base/shell-word.ts";
import { EtcdClient } from "../../../src/client/node.ts";
import { hints } from "../../../src/commands/up/hints.ts";
import { isRunning } from "../../../src/harness/host/pid.ts";
import { type RegisteredProcess, readRegistry } from "../../../src/harness/host/pid-registry.ts";
import { Ports } from "../../../src/harness/host/ports.ts";
import { exitText } from "../../../src/harness/run/managed-cluster.ts";
import { eventually, isInstalled, whyUnavailable } from "../../support/etcd-server.ts";
import { type CommandResult, Faultline, faultline } from "../../support/faultline.ts";
import { nightlyTest } from "../../support/nightly.ts";
import { temporaryFolder } from "../../support/resources.ts";
import { ANY, assertShows, lineOf, patternOf } from "../../support/shown.ts";

const folder = temporaryFolder();
const started: Faultline[] = [];
after(async () => {
  // Stop the clusters that failed tests have left running.
  for (const { process, ended } of started) {
    process.kill("SIGTERM");
    await ended;
  }
});

/** A running `faultline up` process. */
class Up {
  readonly out: string = mkdtempSync(join(folder, "reports-"));
  readonly program: Faultline;
  #printed = "";

  constructor(args: readonly string[] = [], out?: string) {
    if (out !== undefined) this.out = out;
    this.program = new Faultline(["up", "--out", this.out, ...args]);
    started.push(this.program);
    this.program.process.stdout?.on("data", (text: Buffer) => {
      this.#printed += text.toString();
    });
  }

  /** Waits until the cluster is up and returns the overview printed on stdout. */
  async overview(): Promise<string> {
    const hasEnded = () => this.program.process.exitCode !== null;
    await eventually(() => this.#printed.endsWith("\n") || hasEnded(), "the overview is printed", 180_000);
    assert.ok(!hasEnded(), this.program.progress);
    return this.#printed;
  }

  folders(): string[] {
    return readdirSync(this.out).map((name) => join(this.out, name));
  }

  processes(): readonly RegisteredProcess[] {
    return readRegistry(this.folders()[0] as string)?.processes ?? [];
  }

  member(name: string): RegisteredProcess {
    const found = this.processes().find((process) => process.name === name);
    assert.ok(found !== undefined, `${name} runs`);
    return found;
  }

  signal(signal: NodeJS.Signals): Promise<CommandResult> {
    this.program.process.kill(signal);
    return this.program.ended;
  }
}

const NO_CURL = "curl is not installed";

interface Shell {
  readonly code: number;
  readonly stdout: string;
}

/** Runs a line in a shell, in a directory unrelated to faultline, as if a user had pasted it. */
function paste(line: string): Promise<Shell> {
  return new Promise((resolve) => {
    execFile("sh", ["-c", line], { cwd: "/", encoding: "utf8" }, (error, stdout) =>
      resolve({ code: error === null ? 0 : Number(error.code ?? -1), stdout }),
    );
  });
}

/** Parses the overview's examples into a map from description to commands. */
function parseExamples(overview: string): ReadonlyMap<string, readonly string[]> {
  const groups = new Map<string, string[]>();
  let commands: string[] = [];
  for (const line of overview
    .slice(overview.search(/^ {2}# /m))
    .trimEnd()
    .split("\n")) {
    assert.ok(line.startsWith("  "), line);
    if (line.startsWith("  # ")) {
      commands = [];
      groups.set(line.slice(4), commands);
    } else commands.push(line.trim());
  }
  return groups;
}

async function healthy(command: string): Promise<boolean> {
  const { stdout } = await paste(command);
  return stdout !== "" && (JSON.parse(stdout) as { health: string }).health === "true";
}

/** Runs every example command in order and asserts that it has the described effect. */
async function runExamples(overview: string): Promise<void> {
  const groups = [...parseExamples(overview)];
  const expected = isInstalled("etcdctl") ? 5 : 4;
  assert.equal(groups.length, expected, overview);
  const [cut, heal] = groups.slice(-2).map(([, [command = ""]]) => command) as [string, string];
  const [, [linearizable = "", serializable = ""] = []] = groups.at(-3) ?? [];
  for (const [about, [put = "", get = ""]] of groups.slice(0, -3)) {
    assert.deepEqual(await paste(put), { code: 0, stdout: "OK\n" }, `${about}: ${put}`);
    assert.match((await paste(get)).stdout, /^greeting\S*\nhello\n$/, `${about}: ${get}`);
  }
  assert.equal(await healthy(linearizable), true, linearizable);
  assert.equal(await healthy(serializable), true, serializable);
  const cutOff = await paste(cut);
  assert.equal(cutOff.code, 0);
  assert.equal(cutOff.stdout.match(/"enabled":false/g)?.length, 4, cutOff.stdout);
  await eventually(async () => !(await healthy(linearizable)), "the isolated member fails linearizable reads");
  // The isolated member still responds to its clients.
  assert.match((await paste(serializable)).stdout, /"health"/);
  const healed = await paste(heal);
  assert.equal(healed.stdout.match(/"enabled":true/g)?.length, 4, healed.stdout);
  await eventually(() => healthy(linearizable), "the member is healthy again");
}

test("up prints working endpoints and example commands, and Ctrl-C (delivered twice) cleans up everything", async (t) => {
  if (!isInstalled("curl")) return t.skip(NO_CURL);
  const up = new Up();
  const overview = await up.overview();
  const processes = up.processes();
  assert.deepEqual(processes.map(({ name }) => name).sort(), ["n1", "n2", "n3", "toxiproxy"]);
  const rows = [...overview.matchAll(/^(n\d) +(http:\S+) +(http:\S+) +(\d+)$/gm)];
  assert.deepEqual(
    rows.map(([, name]) => name),
    ["n1", "n2", "n3"],
  );
  for (const [, name, proxied, direct, pid] of rows) {
    assert.equal(up.member(name as string).pid, Number(pid));
    for (const url of [proxied, direct]) assert.ok(await healthy(`curl '${url}/health'`), `${name} at ${url}`);
  }
  const proxy = /^proxy +(http:\S+) /m.exec(overview)?.[1];
  assert.match((await paste(`curl '${proxy}/proxies'`)).stdout, /"peer-n1-n2"/);
  const elected = lineOf({ kind: "leader", member: ANY, term: ANY });
  await up.program.waitForStderr(elected);
  await runExamples(overview);
  // The examples isolate the leader, so a new one must have been elected.
  await up.program.waitForStderr(new RegExp(`${elected.source}\\n[\\s\\S]*${elected.source}`));
  up.program.process.kill("SIGINT");
  const { code, stdout, stderr } = await up.signal("SIGINT");
  assert.equal(code, 0, stderr);
  assert.equal(stdout, overview, "progress goes to stderr only");
  assert.equal(stderr.match(/SIGINT: /g)?.length, 1);
  assert.deepEqual(processes.filter(isRunning), []);
  assert.deepEqual(up.folders(), []);
});

nightlyTest("Go etcd as the target: the same commands work", async (t) => {
  const unavailable = whyUnavailable("etcd") ?? (isInstalled("curl") ? null : NO_CURL);
  if (unavailable !== null) return t.skip(unavailable);
  const up = new Up(["--target", "etcd"]);
  const overview = await up.overview();
  const processes = up.processes();
  await runExamples(overview);
  const { code, stderr } = await up.signal("SIGINT");
  assert.equal(code, 0, stderr);
  assert.equal(stderr.match(/etcd 3\.\d+\.\d+ \(go\S+\)/g)?.length, 2, "at the launch, and once it is up");
  assert.deepEqual(processes.filter(isRunning), []);
  assert.deepEqual(up.folders(), []);
});

test("a killed member is reported and restarted, and --keep preserves its data", async () => {
  const up = new Up(["--keep"]);
  await up.overview();
  const { pid } = up.member("n2");
  process.kill(pid, "SIGKILL");
  await up.program.waitForStderr(patternOf(exitText({ member: "n2", signal: "SIGKILL", crashed: false }, "")));
  await up.program.waitForStderr(/SIGKILL.*\n[\s\S]*\bn2 .*\bpid \d+/);
  assert.notEqual(up.member("n2").pid, pid);
  const { code, stderr } = await up.signal("SIGTERM");
  assert.equal(code, 0, stderr);
  const [kept = ""] = up.folders();
  assert.ok(existsSync(join(kept, "data", "n2")));
  assert.equal(readRegistry(kept), null);
});

test("up survives closed output streams, and SIGHUP stops it and cleans up", async () => {
  const up = new Up(["--members", "1"]);
  await up.overview();
  const processes = up.processes();
  assert.deepEqual(processes.map(({ name }) => name).sort(), ["n1", "toxiproxy"]);
  for (const stream of [up.program.process.stdout, up.program.process.stderr]) stream?.destroy();
  // Killing a member makes the program log to the closed stream.
  const { pid } = up.member("n1");
  process.kill(pid, "SIGKILL");
  const isBack = () => up.processes().some((each) => each.name === "n1" && each.pid !== pid);
  await eventually(isBack, "the member is restarted");
  const restarted = up.processes();
  const { code, signal } = await up.signal("SIGHUP");
  assert.deepEqual([code, signal], [0, null]);
  assert.deepEqual([...processes, ...restarted].filter(isRunning), []);
  assert.deepEqual(up.folders(), []);
});

test("--plan injects the plan's faults into its cluster without any load, and the cluster then stays up", async () => {
  const plan = join(folder, "faults.yaml");
  writeFileSync(
    plan,
    `name: faults
members: 5
phases: [{ name: steady, open: { ratePerSecond: 1000 }, duration: 1s, mix: { put: 1 } }]
faults: [{ pause: { member: n2 }, phase: steady }]`,
  );
  const up = new Up(["--plan", plan, "--members", "3", "--delay", "0s"]);
  const endpoints = [...(await up.overview()).matchAll(/^n\d +(http:\S+)/gm)].map(([, url]) => url as string);
  assert.equal(endpoints.length, 3);
  await up.program.waitForStderr(/\bn2\b[\s\S]*\bfaults\b.*\b1 \D+1 /);
  const client = new EtcdClient({ endpoints });
  const { header } = await client.kv.range({ key: "k" }).finally(() => client.close());
  assert.equal(header?.revision, 1);
  assert.equal((await up.signal("SIGINT")).code, 0);

  const looping = new Up(["--plan", plan, "--members", "3", "--delay", "0s", "--loop"]);
  await looping.program.waitForStderr(/\bfaults\b.*\b1 \D+1 .*\n[\s\S]*\bpause-n2\b/);
  assert.equal((await looping.signal("SIGINT")).code, 0);
  assert.deepEqual(looping.folders(), []);
});

test("a crash is reported, and the logs are kept after the cluster stops", async () => {
  const up = new Up(["--members", "1"]);
  const overview = await up.overview();
  assert.doesNotMatch(overview, /"enabled":/, "a single member has no partition example");
  process.kill(up.member("n1").pid, "SIGABRT");
  await up.program.waitForStderr(patternOf(exitText({ member: "n1", signal: "SIGABRT", crashed: true }, ANY)));
  const { code, stderr } = await up.signal("SIGINT");
  assert.equal(code, 0, stderr);
  const [left = ""] = up.folders();
  assertShows(stderr.trimEnd().split("\n").at(-1), join(left, "logs"));
  assert.deepEqual(readdirSync(left), ["logs"]);
});

test("the next start cleans up after kill -9, and a second Ctrl-C forces exit code 130", async () => {
  const killed = new Up();
  await killed.overview();
  const processes = killed.processes();
  const [left = ""] = killed.folders();
  await killed.signal("SIGKILL");
  assert.equal(processes.length, 4);
  await eventually(() => !processes.some(isRunning), "the watchdog ends every process");
  const next = new Up(["--members", "1"], killed.out);
  await next.program.waitForStderr(patternOf(basename(left)));
  assert.equal(existsSync(join(left, "data")), false);
  rmSync(left, { recursive: true });
  await next.overview();
  const running = next.processes();
  // A second Ctrl-C is ignored during the first second, so freeze the proxy to make the shutdown take longer than that.
  process.kill(-next.member("toxiproxy").pid, "SIGSTOP");
  let ended = false;
  void next.program.ended.then(() => {
    ended = true;
  });
  while (!ended) {
    next.program.process.kill("SIGINT");
    await delay(50);
  }
  const { code, stderr } = await next.program.ended;
  assert.equal(code, 130, stderr);
  assertShows(stderr.trimEnd().split("\n").at(-1), "next start");
  await eventually(() => !running.some(isRunning), "every process is killed");
});

test("Ctrl-C during launch exits with 130 and cleans up", async () => {
  const up = new Up();
  await up.program.waitForStderr(/\b3 members\b.*etcd-ts/);
  const { code, stdout, stderr } = await up.signal("SIGINT");
  assert.equal(code, 130, stderr);
  assert.equal(stdout, "", "the cluster was never up");
  assert.deepEqual(up.folders(), []);
});

test("a failed launch exits with 69, prints the end of the log and keeps the logs", async () => {
  const notEtcd = join(folder, "not-etcd");
  writeFileSync(
    notEtcd,
    '#!/bin/sh\n[ "$1" = --version ] && exec echo "etcd Version: 3.6.5"\necho no licence >&2\nexit 7\n',
  );
  chmodSync(notEtcd, 0o755);
  const up = new Up(["--target", `etcd=${notEtcd}`]);
  const { code, stderr } = await up.program.ended;
  assert.equal(code, 69, stderr);
  assert.match(stderr, /n\d .*\b7\b.*n\d\.log.*\nno licence/);
  const [left = ""] = up.folders();
  assert.deepEqual(readdirSync(left), ["logs"]);
});

test("a missing program or an impossible folder gives a one-line error", async () => {
  for (const [args, line] of [
    [["--target", "etcd=/nowhere/etcd"], /^\/nowhere\/etcd .*\n$/],
    [["--out", "/dev/null/inside"], /^.*\/dev\/null\/inside\/.*ENOTDIR.*--out\n$/],
  ] as const) {
    const ended = await faultline("up", ...args);
    assert.equal(ended.code, 69, ended.stderr);
    assert.match(ended.stderr, line);
    assert.equal(ended.stdout, "");
  }
});

test("--json prints the endpoints on the ports that --port asks for, unless those are taken", async () => {
  // Neither other runs nor outgoing connections draw from this range, so the port stays free after its release.
  let candidate = 32_000;
  const ports = new Ports(() => candidate++);
  const port = await ports.reserve();
  const args = ["--members", "1", "--json", "--port", `${port}`];
  const refused = await faultline("up", "--out", mkdtempSync(join(folder, "taken-")), ...args);
  assert.deepEqual([refused.code, refused.stderr.includes(`127.0.0.1:${port}`)], [69, true]);
  await ports.close();
  const up = new Up(args);
  const { endpoints, pid } = JSON.parse(await up.overview());
  assert.deepEqual([endpoints, pid], [[`http://127.0.0.1:${port}`], up.program.process.pid]);
  assert.equal((await up.signal("SIGINT")).code, 0);
});

test("a command reaches the cluster, and its exit code decides the outcome", async () => {
  const plan = join(folder, "command.yaml");
  const phases = "phases: [{ name: steady, open: { ratePerSecond: 1 }, duration: 500ms, mix: { put: 1 } }]";
  writeFileSync(plan, `name: p\nmembers: 1\n${phases}\nfaults: [{ compact: { keep: 0 }, phase: steady }]\n`);
  const script = `const { ok } = await fetch(process.env.ETCD_ENDPOINTS + "/version");
    console.log("it failed"); process.exitCode = ok ? 7 : 1`;
  const command = [process.execPath, "--input-type=module", "-e", script];
  const out = mkdtempSync(join(folder, "command-"));
  const ended = await faultline("up", "--plan", plan, "--delay", "0s", "--out", out, "--json", "--", ...command);
  assert.equal(ended.code, 2, ended.stderr);
  assert.match(ended.stderr, /^it failed$/m);
  const { outcome, samples } = JSON.parse(ended.stdout);
  assert.equal(outcome.reasons[0].failures[0].class, "unexpected exit");
  assert.match(outcome.reasons[0].summary, /app-n1 .*\b7\b/);
  assert.match(samples.command, / --seed \d+ --out \S+ -- \S+ --input-type=module -e /);
});

test("shellWord quotes any path so that a shell reads it back unchanged", async () => {
  const paths = ["/plain/main.js", "/with blank/a", "/it's/$HOME/`x`/\\", '/"quoted"/*', "/line\nbreak"];
  for (const path of paths) assert.equal((await paste(`printf %s ${shellWord(path)}`)).stdout, path);
});

test("the partition example covers both directions to every peer, and the health example queries the isolated member", () => {
  const members = ["n1", "n2", "n3"].map((name, i) => ({ name, clientEndpoint: `http://127.0.0.1:${20_001 + i}` }));
  const printed = hints({ members, subject: "n2", proxyUrl: "http://127.0.0.1:20000", etcdctl: false });
  const [first, health, cut, heal] = printed;
  assert.equal(printed.length, 4);
  assert.match(first?.commands[0] ?? "", / --endpoints 127\.0\.0\.1:20001,127\.0\.0\.1:20002,127\.0\.0\.1:20003 put /);
  assert.equal(health?.commands[1], "curl 'http://127.0.0.1:20002/health?serializable=true'");
  const proxies = "http://127.0.0.1:20000/proxies/{peer-n2-n1,peer-n1-n2,peer-n2-n3,peer-n3-n2}";
  assert.deepEqual(cut?.commands, [`curl '${proxies}' -d '{"enabled":false}'`]);
  assert.deepEqual(heal?.commands, [`curl '${proxies}' -d '{"enabled":true}'`]);
  const proxyHeaderFile = "/tmp/my keys/proxy-header";
  const guarded = hints({
    members,
    subject: "n2",
    proxyUrl: "http://127.0.0.1:20000",
    proxyHeaderFile,
    etcdctl: false,
  });
  assert.deepEqual(guarded.at(-1)?.commands, [`curl -H '@${proxyHeaderFile}' '${proxies}' -d '{"enabled":true}'`]);
});

test("with mutual TLS, the examples connect, and the keys are removed even after kill -9", async (t) => {
  if (!isInstalled("curl")) return t.skip(NO_CURL);
  const up = new Up(["--members", "1", "--set", "clientTls=mutual"]);
  const examples = [...parseExamples(await up.overview()).values()];
  const { code, stdout } = await paste([...examples.flat(), "echo", 'echo "$ETCDCTL_KEY"'].join(" && "));
  assert.equal(code, 0, stdout);
  assert.match(stdout, /^OK\ngreeting\nhello\n.*"health":"true"/s);
  const key = stdout.trimEnd().split("\n").at(-1) as string;
  assert.match(readFileSync(key, "utf8"), /^-+BEGIN PRIVATE KEY/, "Java needs PKCS#8");
  const keys = dirname(key);
  assert.equal(statSync(keys).mode & 0o777, 0o700);
  await up.signal("SIGKILL");
  await eventually(() => !existsSync(keys), "the watchdog removes the keys");
});
