/**
 * Runs the same command lines with Go's etcdctl and with etcdctl-ts, each against its own Go etcd, and compares the
 * exit codes and outputs. The two servers have the same IDs and see the same requests, so they stay equal.
 */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { buffer } from "node:stream/consumers";
import { splitWords } from "../../../src/etcdctl/txn-parse.ts";
import { freePorts, ServerProcess } from "../../support/etcd-server.ts";
import { NEWEST_ETCDCTL } from "../../support/etcd-tools.ts";
import type { Owner } from "../../support/owner.ts";
import { killOnExit } from "../../support/resources.ts";
import { type Result, start } from "../world.ts";

export interface Step {
  /** The command line. `$ENDPOINT`, `$PEER` and captured variables are replaced. */
  readonly line: string;
  /** Standard input, which is closed after it unless `keepsInput` is set. */
  readonly stdin?: string;
  readonly keepsInput?: true;
  readonly environment?: Readonly<Record<string, string>>;
  /** Names the hexadecimal ID that the command prints first, which differs between the servers. */
  readonly captures?: string;
  /**
   * Relaxes the comparison. `exit`: only the exit code, where etcdctl-ts has a message of its own. `unordered`: the
   * order of the output's words is ignored. `numbers`: all numbers are masked. `measurement`: for `check`, whose
   * verdict depends on the machine, only what standard output reports on, without the numbers and the verdicts.
   */
  readonly compare?: "exit" | "unordered" | "numbers" | "measurement";
}

const COMMAND_TIMEOUT_MS = 180_000;

interface Side {
  readonly server: ServerProcess;
  readonly ids: Map<string, bigint>;
  run(args: readonly string[], environment: Readonly<Record<string, string>>, step: Step): Promise<Result>;
}

export class Pair {
  /** How many of the steps so far have succeeded, and how many have failed, on both sides. */
  readonly counts = { succeeded: 0, failed: 0 };
  readonly #sides: readonly Side[];
  readonly #unusedPeerUrl: string;

  private constructor(sides: readonly Side[], unusedPeerUrl: string) {
    this.#sides = sides;
    this.#unusedPeerUrl = unusedPeerUrl;
  }

  static async start(owner: Owner, flags: readonly string[] = []): Promise<Pair> {
    const [advertised, unused, ...ports] = await freePorts(owner, 6);
    const sides = [runGo, runOurs].map((run, i) => {
      const server = new ServerProcess(owner, {
        kind: "etcd",
        binary: NEWEST_ETCDCTL.server,
        clientPort: ports[2 * i] as number,
        peerPort: ports[2 * i + 1] as number,
        advertisePeerUrl: `http://127.0.0.1:${advertised}`,
        flags: ["--bcrypt-cost=4", "--unsafe-no-fsync", ...flags],
      });
      server.start();
      return { server, ids: new Map<string, bigint>(), run };
    });
    await Promise.all(sides.map(({ server }) => server.ready()));
    return new Pair(sides, `http://127.0.0.1:${unused}`);
  }

  /** Runs the steps in order, and fails at the first difference. */
  async compare(steps: Iterable<Step | string>): Promise<void> {
    for (const each of steps) {
      const step = typeof each === "string" ? { line: each } : each;
      const [expected, actual] = await Promise.all(this.#sides.map((side) => this.#run(side, step)));
      const shown = `Go's etcdctl: ${JSON.stringify(expected)}\netcdctl-ts:   ${JSON.stringify(actual)}`;
      assert.deepEqual(actual, expected, `${JSON.stringify(step)}\n${shown}`);
      this.counts[expected?.exit === 0 ? "succeeded" : "failed"]++;
    }
  }

  async #run({ server, ids, run }: Side, step: Step): Promise<Result> {
    const variables: Readonly<Record<string, string>> = { ENDPOINT: server.endpoint, PEER: this.#unusedPeerUrl };
    const line = step.line.replace(
      /\$([A-Z]+)\b/g,
      (all, name) => variables[name] ?? ids.get(name)?.toString(16) ?? all,
    );
    const endpoints = line.includes("--endpoints") ? {} : { ETCDCTL_ENDPOINTS: server.endpoint };
    const { exit, stdout, stderr } = await run(splitWords(line), { ...endpoints, ...step.environment }, step);
    if (step.captures !== undefined) ids.set(step.captures, BigInt(`0x${/\b[\da-f]{12,16}\b/.exec(stdout)?.[0]}`));
    if (step.compare === "exit") return { exit, stdout: "", stderr: "" };
    if (step.compare === "measurement") {
      const topics = stdout.match(
        /Throughput|Slowest request|Stddev|^(?!PASS|FAIL).*|PASS: Approx.*|FAIL: .*ERROR.*/gm,
      );
      const named = topics?.map((topic) =>
        topic.replace(/^(Slowest request|Stddev).*/, "$1").replace(/-?[\d.]+/g, "N"),
      );
      return { exit: exit <= 1 ? 0 : exit, stdout: String(named), stderr: "" };
    }
    const normalize = (text: string): string => {
      let masked = VARYING.reduce((rest, [pattern, mask]) => rest.replace(pattern, mask), text);
      masked = masked.replaceAll(server.endpoint, "$ENDPOINT");
      for (const [name, id] of ids)
        masked = masked.replace(new RegExp(` *0*${id.toString(16)}`, "g"), ` $${name}`).replaceAll(`${id}`, `#${name}`);
      if (step.compare === "numbers") return masked.replace(/-?\d[\d.]*/g, "N").replace(/([ ─])\1+/g, "$1");
      return step.compare === "unordered"
        ? masked
            .split(/[,[\]{}"=\n]/)
            .sort()
            .join(" ")
        : masked;
    };
    return { exit, stdout: normalize(stdout), stderr: normalize(stderr) };
  }
}

/** What differs from run to run, and what etcdctl-ts leaves out on purpose. */
const VARYING: readonly (readonly [RegExp, string])[] = [
  [/^\{"level":"(warn|info)".*\n/gm, ""],
  [/^Usage:\n.*/ms, ""],
  [/rpc error: code = \w+ desc = /g, ""],
  [/\b\d+(\.\d+)?(µ|m)s\b|\b\d+\.\d+s\b/g, "1ms"],
  [/(remaining\(|"ttl":|"TTL" : )\d+/g, "$1T"],
  // Go's protobuf text format varies its spaces from build to build.
  [/ +alarm:/g, " alarm:"],
];

async function runGo(
  args: readonly string[],
  variables: Readonly<Record<string, string>>,
  step: Step,
): Promise<Result> {
  const env = { PATH: process.env["PATH"], ...variables };
  const child = spawn(NEWEST_ETCDCTL.etcdctl, args, { env, timeout: COMMAND_TIMEOUT_MS });
  killOnExit(child);
  // A command may exit without reading its input.
  child.stdin.on("error", () => {}).write(step.stdin ?? "");
  if (!step.keepsInput) child.stdin.end();
  const [stdout, stderr, [exit]] = await Promise.all([buffer(child.stdout), buffer(child.stderr), once(child, "exit")]);
  child.stdin.destroy();
  return { exit, stdout: textOf(stdout), stderr: String(stderr) };
}

async function runOurs(
  args: readonly string[],
  variables: Readonly<Record<string, string>>,
  step: Step,
): Promise<Result> {
  const running = start(args, variables);
  running.stdin.write(step.stdin ?? "");
  if (!step.keepsInput) running.stdin.end();
  return { ...(await running.result), stdout: textOf(running.stdout()) };
}

/** Decodes without loss, so that binary output is compared byte for byte. */
function textOf(bytes: Buffer): string {
  const text = String(bytes);
  return Buffer.from(text).equals(bytes) ? text : bytes.toString("latin1");
}
