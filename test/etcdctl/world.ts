/** Runs etcdctl in the test's process, with captured I/O. */
import { spawnSync } from "node:child_process";
import { PassThrough } from "node:stream";
import { Prng } from "../../src/base/prng.ts";
import { nodeClock } from "../../src/env/node/clock.ts";
import { nodeStreams } from "../../src/env/node/streams.ts";
import { summaryOfFile } from "../../src/etcd/backup/file.ts";
import { restore } from "../../src/etcd/restore/restore.ts";
import type { World } from "../../src/etcdctl/context.ts";
import { readMetrics, secureNetwork } from "../../src/etcdctl/node.ts";
import { run } from "../../src/etcdctl/program.ts";
import { GrpcError } from "../../src/grpc/status.ts";

export interface Result {
  readonly exit: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** A command that has been started. */
export interface Running {
  readonly result: Promise<Result>;
  /** What it has printed so far. */
  stdout(): Buffer;
  /** Its standard input, which stays open until the test ends it. */
  readonly stdin: PassThrough;
  /** Has the effect of SIGINT. */
  interrupt(): void;
}

/** Starts a command line. The DNS is never queried: without an override, no name has records. */
export function start(
  args: readonly string[],
  environment: Readonly<Record<string, string>>,
  overrides: Partial<World> = {},
): Running {
  const out: Uint8Array[] = [];
  const stdin = new PassThrough();
  let stderr = "";
  let interrupt = (): void => {};
  const interrupted = new Promise<void>((resolve) => (interrupt = resolve));
  const exiting = run(args, {
    name: "etcdctl",
    executable: "etcdctl-ts",
    network: nodeStreams,
    secureNetwork,
    resolveSrv: (name) => Promise.reject(new Error(`querySrv ENOTFOUND ${name}`)),
    readMetrics,
    clock: nodeClock,
    prng: new Prng(1),
    environment,
    stdin,
    askPassword: async (prompt) => {
      stderr += prompt;
      return environment["PASSWORD"] ?? "";
    },
    run: async (command, variables) => {
      const { status, stdout } = spawnSync(command[0] as string, command.slice(1), {
        env: { ...process.env, ...variables },
      });
      out.push(stdout);
      return status ?? 1;
    },
    whenInterrupted: () => interrupted,
    readBackup: summaryOfFile,
    restoreBackup: restore,
    out: (data) => out.push(Buffer.from(data)),
    error: (text) => {
      stderr += `${text}\n`;
    },
    ...overrides,
  });
  const stdout = (): Buffer => Buffer.concat(out);
  return { result: exiting.then((exit) => ({ exit, stdout: String(stdout()), stderr })), stdout, stdin, interrupt };
}

/** Runs one command line against `endpoint`, which is passed as ETCDCTL_ENDPOINTS. */
export function etcdctl(
  endpoint: string,
  args: readonly string[],
  stdin = "",
  env: Record<string, string> = {},
  interrupted: Promise<void> = new Promise(() => {}),
): Promise<Result> {
  const running = start(args, { ETCDCTL_ENDPOINTS: endpoint, ...env });
  running.stdin.end(stdin);
  void interrupted.then(running.interrupt);
  return running.result;
}

/**
 * A handler for a fake member: records the request in `seen` and returns `answer()`, or throws it if it is a GrpcError.
 */
export function answering(seen: unknown[], answer: () => unknown): (request: unknown) => never {
  return (request) => {
    seen.push(request);
    const ready = answer();
    if (ready instanceof GrpcError) throw ready;
    return ready as never;
  };
}
