/** Runs an etcdctl command line with real I/O. Used by `etcdctl-ts` and by `etcd-ts snapshot`. */

import { isUtf8 } from "node:buffer";
import { basename } from "node:path";
import { Writable } from "node:stream";
import type { Endpoint } from "../client/endpoints.ts";
import { nodeClock } from "../env/node/clock.ts";
import { withAddressRace } from "../env/node/http-agent.ts";
import { readClientFiles } from "../env/node/pem.ts";
import { randomPrng } from "../env/node/random-prng.ts";
import { nodeStreams } from "../env/node/streams.ts";
import { contextOptions, type TlsOptions, tlsStreams } from "../env/node/streams-tls.ts";
import type { StreamNetwork } from "../env/streams.ts";
import type { World } from "./context.ts";
import { badArguments, ExitCode } from "./errors.ts";
import { originalArguments, requireUtf8Variables } from "./original-input.ts";
import { report, run } from "./program.ts";
import { DEFAULT_TLS, type TlsFlags } from "./tls.ts";

const METRICS_MAX_BYTES = 16 * 1024 * 1024;

/** Runs `argv` as the program `name` and resolves with its exit code. */
export async function runEtcdctl(name: string, argv: readonly string[]): Promise<number> {
  const world: World = {
    name,
    executable: executableName(),
    network: nodeStreams,
    secureNetwork,
    resolveSrv: async (domain) => (await import("node:dns/promises")).resolveSrv(domain),
    readMetrics,
    clock: nodeClock,
    prng: randomPrng(),
    environment: process.env,
    stdin: process.stdin,
    askPassword,
    run: runProgram,
    whenInterrupted,
    // Imported lazily, because they load parts of the server, and loading modules is most of a command's time.
    readBackup: async (path) => (await import("../etcd/backup/file.ts")).summaryOfFile(path),
    restoreBackup: async (path, options) => (await import("../etcd/restore/restore.ts")).restore(path, options),
    out: (data) => process.stdout.write(data),
    error: (text) => process.stderr.write(`${text}\n`),
  };
  try {
    requireUtf8Variables();
    return await run(originalArguments(argv), world);
  } catch (error) {
    return report(error, world);
  }
}

/** The name of the link that the program was started through, as an installed package has one. */
function executableName(): string {
  const name = basename(process.argv[1] ?? "");
  return /^\w[\w-]*$/.test(name) ? name : "etcdctl-ts";
}

function tlsOptions({ cacert, cert, key, skipVerify, serverName }: TlsFlags): TlsOptions {
  return { ...readClientFiles(cacert, cert, key), verifyServer: !skipVerify, ...(serverName !== "" && { serverName }) };
}

export function secureNetwork(flags: TlsFlags): StreamNetwork {
  return tlsStreams(tlsOptions(flags));
}

export async function readMetrics(endpoint: Endpoint, flags: TlsFlags | null, timeoutMs: number): Promise<string> {
  // Imported lazily, since only one command needs them.
  const { Agent, get } = endpoint.secure ? await import("node:https") : await import("node:http");
  const tls = endpoint.secure ? tlsOptions(flags ?? DEFAULT_TLS) : null;
  const secure = tls && { ...contextOptions(tls), rejectUnauthorized: tls.verifyServer, servername: tls.serverName };
  const { host, port, path: socketPath } = endpoint.address;
  const agent = withAddressRace(new Agent());
  return new Promise<string>((resolve, reject) => {
    const request = get({ host, port, socketPath, path: "/metrics", agent, ...secure }, (response) => {
      let text = "";
      if (response.statusCode !== 200) fail(new Error(`HTTP status ${response.statusCode} from /metrics`));
      response.setEncoding("latin1").on("error", fail);
      response.on("end", () => resolve(text));
      response.on("data", (part: string) => {
        text += part;
        if (text.length > METRICS_MAX_BYTES) fail(new Error("the /metrics page is larger than 16 MiB"));
      });
    });
    const fail = (error: Error): void => {
      reject(error);
      request.destroy();
    };
    const timer = nodeClock.after(timeoutMs, () => fail(new Error("context deadline exceeded")));
    request.on("error", fail).on("close", () => timer.cancel());
  });
}

export function runProgram(
  [program = "", ...args]: readonly string[],
  environment: Readonly<Record<string, string>>,
): Promise<number> {
  const running = new Promise<number>((resolve, reject) => {
    const env = { ...process.env, ...environment };
    const { spawn } = process.getBuiltinModule("node:child_process");
    const child = spawn(program, args, { stdio: ["ignore", "inherit", "inherit"], env });
    child.once("error", reject);
    // Killed by a signal: report 128, the base of the shell's 128 + signal convention.
    child.once("exit", (code) => resolve(code ?? ExitCode.BAD_ARGUMENTS));
  });
  // `spawn` throws some errors, such as E2BIG for a large value in a variable, and emits the others.
  return running.catch((error: Error) => {
    process.stderr.write(`${error.message}\n`);
    return ExitCode.ERROR;
  });
}

function whenInterrupted(): Promise<void> {
  return new Promise((resolve) => {
    for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => resolve());
  });
}

/** Prompts on standard error and reads a line from the terminal without echo, or from a pipe. */
function askPassword(prompt: string): Promise<string> {
  process.stderr.write(prompt);
  const nowhere = new Writable({ write: (_chunk, _encoding, done) => done() });
  const { createInterface } = process.getBuiltinModule("node:readline");
  // readline replaces bytes that are not UTF-8, so only the raw input shows whether it has changed the password.
  const typed: Buffer[] = [];
  const keep = (chunk: Buffer): void => void typed.push(chunk);
  process.stdin.on("data", keep);
  const lines = createInterface({ input: process.stdin, output: nowhere, terminal: process.stdin.isTTY === true });
  return new Promise((resolve, reject) => {
    // readline intercepts Ctrl-C, so re-raise the signal.
    lines.once("SIGINT", () => process.kill(process.pid, "SIGINT"));
    lines.once("close", () => {
      process.stdin.off("data", keep);
      process.stderr.write("\n");
      resolve("");
    });
    lines.once("line", (line) => {
      if (line.includes("\ufffd") && !isUtf8(Buffer.concat(typed))) reject(badArguments("the password is not UTF-8"));
      else resolve(line);
      lines.close();
    });
  });
}
