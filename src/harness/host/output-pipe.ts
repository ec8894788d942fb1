/** One pipe for a child's stdout and stderr, which keeps the order of their lines. */
import { execFileSync } from "node:child_process";
import { randomUUID } from "node:crypto";
import { constants, openSync, rmSync } from "node:fs";
import { Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";

const DRAIN_TIMEOUT_MS = 1000;

export interface OutputPipe {
  /** The end for the child. The caller closes its own copy. */
  readonly fd: number;
  /** Call once all writers have exited. Resolves after the last output, and closes the pipe. */
  drain(): Promise<void>;
}

/** Makes a FIFO, because Node's own pipes are sockets, with which a child cannot open /dev/stdout. */
export function openOutputPipe(onOutput: (bytes: Buffer) => void): OutputPipe {
  const path = join(tmpdir(), `faultline-${randomUUID()}`);
  execFileSync("mkfifo", ["-m", "600", path]);
  const readFd = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
  const fd = openSync(path, constants.O_WRONLY);
  rmSync(path);
  const reader = new Socket({ fd: readFd, readable: true, writable: false });
  const closed = new Promise((resolve) => reader.once("close", resolve));
  reader.on("data", onOutput).on("error", () => undefined);
  return {
    fd,
    async drain() {
      await Promise.race([closed, delay(DRAIN_TIMEOUT_MS, undefined, { ref: false })]);
      reader.destroy();
    },
  };
}
