/** Runs etcdctl in the test's process, with captured I/O. */
import { spawnSync } from "node:child_process";
import { Prng } from "../../src/base/prng.ts";
import { nodeClock } from "../../src/env/node/clock.ts";
import { nodeStreams } from "../../src/env/node/streams.ts";
import { summaryOfFile } from "../../src/etcd/backup/file.ts";
import { restore } from "../../src/etcd/restore/restore.ts";
import type { World } from "../../src/etcdctl/context.ts";
import { secureNetwork } from "../../src/etcdctl/node.ts";
import { run } from "../../src/etcdctl/program.ts";
import { GrpcError } from "../../src/grpc/status.ts";

export interface Result {
  readonly exit: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** Runs one command line against `endpoint`, which is passed as ETCDCTL_ENDPOINTS. */
export async function etcdctl(
  endpoint: string,
  args: readonly string[],
  stdin = "",
  env: Record<string, string> = {},
  readBackup: World["readBackup"] = summaryOfFile,
  interrupted: Promise<void> = new Promise(() => {}),
): Promise<Result> {
  const out: Uint8Array[] = [];
  let stderr = "";
  const exit = await run(args, {
    name: "etcdctl",
    network: nodeStreams,
    secureNetwork,
    clock: nodeClock,
    prng: new Prng(1),
    environment: { ETCDCTL_ENDPOINTS: endpoint, ...env },
    stdin: (async function* () {
      yield new TextEncoder().encode(stdin);
    })(),
    askPassword: async (prompt) => {
      stderr += prompt;
      return env["PASSWORD"] ?? "";
    },
    run: async (command, environment) => {
      const { status, stdout } = spawnSync(command[0] as string, command.slice(1), {
        env: { ...process.env, ...environment },
      });
      out.push(stdout);
      return status ?? 1;
    },
    whenInterrupted: () => interrupted,
    readBackup,
    restoreBackup: restore,
    out: (data) => out.push(typeof data === "string" ? new TextEncoder().encode(data) : data.slice()),
    error: (text) => {
      stderr += `${text}\n`;
    },
  });
  return { exit, stdout: Buffer.concat(out).toString("utf8"), stderr };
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
