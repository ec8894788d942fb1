/** One command line of etcdctl's on this machine, for its own program and for `etcd-ts snapshot`. */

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

/** Runs `argv` as the program `name`; the exit code is the process's when that has nothing more to do. */
export async function runHere(name: string, argv: readonly string[]): Promise<void> {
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
      // It brings along half the server.
      const { restore } = await import("../etcd/restore/restore.ts");
      return restore(path, options);
    },
    out: (data) => process.stdout.write(data),
    error: (text) => process.stderr.write(`${text}\n`),
  });
  // A command that failed half way through its input must not wait for the rest of it.
  process.stdin.destroy();
}

export function secureNetwork({ cacert, cert, key, isUnchecked }: TlsFlags): StreamNetwork {
  return tlsStreams({ ...readClientFiles(cacert, cert, key), verifyServer: !isUnchecked });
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
    // 128 and the signal's number is what shells say; the number itself is not known here.
    child.once("exit", (code) => resolve(code ?? ExitCode.BAD_ARGUMENTS));
  });
}

function whenInterrupted(): Promise<void> {
  return new Promise((resolve) => {
    for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => resolve());
  });
}

/** Reads a line from the terminal without showing it; from a pipe as any line. The prompt goes to standard error. */
function askPassword(prompt: string): Promise<string> {
  process.stderr.write(prompt);
  const nowhere = new Writable({ write: (_chunk, _encoding, done) => done() });
  const lines = createInterface({ input: process.stdin, output: nowhere, terminal: process.stdin.isTTY === true });
  return new Promise((resolve) => {
    // Ctrl-C ends the program as it does everywhere.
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
