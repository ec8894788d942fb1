/** Runs an etcdctl command line with real I/O. Used by `etcdctl-ts` and by `etcd-ts snapshot`. */

import { spawn } from "node:child_process";
import { createInterface } from "node:readline";
import { Writable } from "node:stream";
import { nodeClock } from "../env/node/clock.ts";
import { readClientFiles } from "../env/node/pem.ts";
import { randomPrng } from "../env/node/random-prng.ts";
import { nodeStreams } from "../env/node/streams.ts";
import { tlsStreams } from "../env/node/streams-tls.ts";
import type { StreamNetwork } from "../env/streams.ts";
import { summaryOfFile } from "../etcd/backup/file.ts";
import { ExitCode } from "./errors.ts";
import { run } from "./program.ts";
import type { TlsFlags } from "./tls.ts";

/** Runs `argv` as the program `name` and sets `process.exitCode`. */
export async function runEtcdctl(name: string, argv: readonly string[]): Promise<void> {
  process.exitCode = await run(argv, {
    name,
    network: nodeStreams,
    secureNetwork,
    clock: nodeClock,
    prng: randomPrng(),
    environment: process.env,
    stdin: process.stdin,
    askPassword,
    run: runProgram,
    whenInterrupted,
    readBackup: summaryOfFile,
    async restoreBackup(path, options) {
      // Import the restore code lazily, because it loads much of the server.
      const { restore } = await import("../etcd/restore/restore.ts");
      return restore(path, options);
    },
    out: (data) => process.stdout.write(data),
    error: (text) => process.stderr.write(`${text}\n`),
  });
  // An open stdin would keep the process alive after a command failed partway through its input.
  process.stdin.destroy();
}

export function secureNetwork({ cacert, cert, key, skipVerify }: TlsFlags): StreamNetwork {
  return tlsStreams({ ...readClientFiles(cacert, cert, key), verifyServer: !skipVerify });
}

export function runProgram(
  [program = "", ...args]: readonly string[],
  environment: Readonly<Record<string, string>>,
): Promise<number> {
  return new Promise((resolve) => {
    const env = { ...process.env, ...environment };
    const child = spawn(program, args, { stdio: ["ignore", "inherit", "inherit"], env });
    child.once("error", (error) => {
      process.stderr.write(`${error.message}\n`);
      resolve(ExitCode.ERROR);
    });
    // Killed by a signal: report 128, the base of the shell's 128 + signal convention.
    child.once("exit", (code) => resolve(code ?? ExitCode.BAD_ARGUMENTS));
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
  const lines = createInterface({ input: process.stdin, output: nowhere, terminal: process.stdin.isTTY === true });
  return new Promise((resolve) => {
    // readline intercepts Ctrl-C, so re-raise the signal.
    lines.once("SIGINT", () => process.kill(process.pid, "SIGINT"));
    lines.once("close", () => {
      process.stderr.write("\n");
      resolve("");
    });
    lines.once("line", (line) => {
      resolve(line);
      lines.close();
    });
  });
}
