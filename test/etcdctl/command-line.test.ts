/** Parsing of command lines, the global flags, SRV discovery and completion. No test reaches a server or the DNS. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Command } from "commander";
import { optionValues, parseWords, selectCommand } from "../../src/etcdctl/command-line.ts";
import { FORMATS, type GlobalFlags, type SrvRecord, type World } from "../../src/etcdctl/context.ts";
import { GLOBAL_OPTIONS, globalFlags } from "../../src/etcdctl/global-flags.ts";
import { splitWords } from "../../src/etcdctl/txn-parse.ts";
import { start } from "./world.ts";

const root = new Command("root").option("--password <text>").option("-w, --write-out <format>").option("--hex");
root.command("user").command("add").option("--no-password").option("-i, --interactive", "", true).option("--ttl <n>");

function parse(line: string): Readonly<Record<string, unknown>> {
  const { command, rest } = selectCommand(root, splitWords(line));
  const parsed = parseWords(command, rest);
  return { name: command.name(), ...parsed, ...optionValues<object>(command, parsed) };
}

test("flags are read as Go's etcdctl reads them", () => {
  const cases: readonly (readonly [string, object])[] = [
    ["user add a", { name: "add", args: ["a"], password: undefined, noPassword: false, interactive: true }],
    ["--password user user add --no-password", { args: [], password: "user", noPassword: true }],
    ["--ttl 5 --hex u --interactive=0 a x", { name: "add", args: ["x"], ttl: "5", hex: true, interactive: false }],
    ["user add --password=true --ttl=false --hex=F", { password: "true", ttl: "false", hex: false }],
    ["user add --ttl --hex --password=", { ttl: "--hex", hex: false, password: "" }],
    ["user add --interactive=false -iwjson", { interactive: true, writeOut: "json" }],
    ["-w=a=b user add", { writeOut: "a=b" }],
    ["user add a - -- --hex -- b", { args: ["a", "-", "--hex", "--", "b"], separator: 2, hex: false }],
    ["user add --interactive=false", { interactive: false }],
    // Go's etcdctl takes a negative number for a flag.
    ["user add -1 -2.5", { args: ["-1", "-2.5"] }],
  ];
  for (const [line, expected] of cases) {
    const found = parse(line);
    assert.deepEqual(found, { ...found, ...expected }, line);
  }
  assert.throws(() => parse("user add --pasword=secret"), { message: "unknown flag: --pasword" });
  assert.throws(() => parse("user add --no-interactive"), { message: "unknown flag: --no-interactive" });
  assert.throws(() => parse("user add --hex=yes"), /expected true or false/);
});

const program = new Command();
for (const option of GLOBAL_OPTIONS) program.addOption(option);

/** `zone` holds the SRV records by name, each as "HOST:PORT:PRIORITY". */
async function flagsOf(
  line: string,
  environment: Record<string, string> = {},
  zone: Record<string, readonly string[]> = {},
): Promise<GlobalFlags & { readonly warnings: readonly string[] }> {
  const warnings: string[] = [];
  const resolveSrv = async (query: string): Promise<SrvRecord[]> => {
    const records = zone[query] ?? assert.fail(`no ${query}`);
    return records.map((text) => {
      const [name = "", port, priority] = text.split(":");
      return { name, port: Number(port), priority: Number(priority) };
    });
  };
  const world = { environment, resolveSrv, error: (text: string) => warnings.push(text) } as unknown as World;
  return { ...(await globalFlags(parseWords(program, splitWords(line)), world, FORMATS)), warnings };
}

test("--endpoints accumulates, 0s lifts the dial timeout, and bad values are named", async () => {
  assert.deepEqual((await flagsOf("--endpoints a:1,b:2 --endpoints=c:3")).endpoints, ["a:1", "b:2", "c:3"]);
  assert.equal((await flagsOf("--dial-timeout=0s")).dialTimeoutMs, Number.POSITIVE_INFINITY);
  await assert.rejects(flagsOf("--compat=3.4"), { exitCode: 1, message: "unknown flag: --compat" });
  assert.notEqual((await flagsOf("", { ETCDCTL_INSECURE_TRANSPORT: "0" })).tls, null);
  for (const flag of ["max-recv-bytes=-1", "max-request-bytes=1k", "command-timeout=0s"])
    await assert.rejects(flagsOf(`--${flag}`), { exitCode: 128, message: new RegExp(`"--${flag.split("=")[0]}"`) });
});

test("--endpoints and its variable are lines of CSV", async () => {
  const endpointsOf = async (ETCDCTL_ENDPOINTS: string) => (await flagsOf("", { ETCDCTL_ENDPOINTS })).endpoints;
  for (const text of ['"a:1","b:2"', 'a:1," b:2"\r\n', "a:1, b:2", "\na:1,b:2\nc:3"]) {
    assert.deepEqual(await endpointsOf(text), ["a:1", "b:2"], text);
    const line = parseWords(program, ["--endpoints", text, '--endpoints="unix://x,""y"""']);
    const { endpoints } = await globalFlags(line, { environment: {} } as World, FORMATS);
    assert.deepEqual(endpoints, ["a:1", "b:2", 'unix://x,"y"'], text);
  }
  await assert.rejects(endpointsOf('"a:1", "b:2"'), {
    exitCode: 1,
    message: String.raw`ETCDCTL_ENDPOINTS: invalid argument "\"a:1\", \"b:2\"" for "--endpoints" flag: parse error on line 1, column 8: bare " in non-quoted-field`,
  });
});

const ZONE = {
  "_etcd-client-ssl._tcp.etcd.test": ["b.etcd.test.:2:20", "a.etcd.test:1:10"],
  "_etcd-client._tcp.etcd.test": ["c.etcd.test:3:0"],
  "_etcd-client-blue._tcp.etcd.test": ["blue.etcd.test:4:0"],
  "_etcd-client._tcp.closed.test": [".:2379:0"],
};

test("SRV records replace --endpoints", async () => {
  const found = await flagsOf("-d etcd.test --endpoints x:1", {}, ZONE);
  assert.deepEqual(found.endpoints, ["https://a.etcd.test:1", "https://b.etcd.test:2", "http://c.etcd.test:3"]);
  assert.equal(found.tls, null);
  const named = await flagsOf("--discovery-srv-name blue", { ETCDCTL_DISCOVERY_SRV: "etcd.test" }, ZONE);
  assert.deepEqual(named.endpoints, ["http://blue.etcd.test:4"]);
});

test("secure discovery drops http endpoints, and verifies servers against the domain", async () => {
  const { endpoints, tls, warnings } = await flagsOf("-d etcd.test --insecure-discovery=false", {}, ZONE);
  assert.deepEqual(endpoints, ["https://a.etcd.test:1", "https://b.etcd.test:2"]);
  assert.equal(tls?.serverName, "etcd.test");
  assert.deepEqual(warnings, ['ignoring discovered insecure endpoint "http://c.etcd.test:3"']);
});

test("discovery without a result never falls back to the default endpoint", async () => {
  await assert.rejects(flagsOf("-d other.test", {}, ZONE), /dns lookup errors: no _etcd-client-ssl\S+ and no _etcd/);
  await assert.rejects(flagsOf("-d closed.test", {}, ZONE), /closed.test name no endpoint/);
  const insecureOnly = "-d etcd.test --discovery-srv-name blue --insecure-discovery=false";
  await assert.rejects(flagsOf(insecureOnly, {}, ZONE), /no https endpoint/);
  assert.deepEqual((await flagsOf(`${insecureOnly} --endpoints x:1`, {}, ZONE)).endpoints, ["x:1"]);
});

test("completion offers commands, flags and the values of flags", async () => {
  const cases = {
    "e c": "compaction check completion",
    "e --endpoints a:1 end h": "health hashkv",
    "e endpoint health --cl": "--cluster",
    "e get k --sort-by V": "VALUE VERSION",
    "e get --write-out=j": "--write-out=json",
    "e completion ": "bash zsh fish powershell",
    "e snapshot save ": "",
    "e --cacert ": "",
    "e watch k -- ls --h": "",
  };
  for (const [line, expected] of Object.entries(cases)) {
    const running = start(["__complete"], {});
    running.stdin.write(`${line}\n`);
    assert.equal((await running.result).stdout.replaceAll("\n", " ").trim(), expected, line);
  }
});
