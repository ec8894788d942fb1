/** Runs Go's etcdctl 3.4, whose output etcdctl-ts reproduces by default. differential/ compares with the newest. */
import assert from "node:assert/strict";
import { execFile, spawnSync } from "node:child_process";
import { splitWords } from "../../src/etcdctl/txn-parse.ts";
import { etcdctl, type Result } from "./world.ts";

const TIMEOUT_MS = 20_000;
const ENVIRONMENT = { PATH: process.env["PATH"], ETCDCTL_API: "3" };
const version = spawnSync("etcdctl", ["version"], { encoding: "utf8", env: ENVIRONMENT }).stdout ?? "";

/** The reason to skip tests that need Go's etcdctl 3.4, or false. */
export const NO_GO_ETCDCTL: string | false =
  !version.startsWith("etcdctl version: 3.4.") && "no etcdctl 3.4 on the PATH (Debian package etcd-client)";

/** Runs one command line. The result omits the log of Go's client library. Rejects if etcdctl does not exit in time. */
export function goEtcdctl(endpoint: string, args: readonly string[], stdin = ""): Promise<Result> {
  const env = { ...ENVIRONMENT, ETCDCTL_ENDPOINTS: endpoint };
  return new Promise((resolve, reject) => {
    const child = execFile("etcdctl", args, { env, timeout: TIMEOUT_MS }, (error, stdout, stderr) => {
      if (child.exitCode === null) reject(error);
      else resolve({ exit: child.exitCode, stdout, stderr: stderr.replace(/^\{"level":.*\n/gm, "") });
    });
    // A command may exit without reading its input.
    child.stdin?.on("error", () => {}).end(stdin);
  });
}

export interface CaseOptions {
  /** The exit code, so that a case cannot pass because both programs fail for an unintended reason. Default: 0. */
  readonly exit?: number;
  readonly stdin?: string;
}

/**
 * Asserts that Go's etcdctl and etcdctl-ts give the same result against a fake member. Afterwards `seen`, in which the
 * member records requests, has only those of etcdctl-ts.
 */
export async function compareWithGo(
  endpoint: string,
  seen: unknown[],
  line: string,
  { exit = 0, stdin = "" }: CaseOptions,
): Promise<void> {
  const args = splitWords(line);
  const expected = await goEtcdctl(endpoint, args, stdin);
  assert.equal(expected.exit, exit, `${line}: ${expected.stderr}`);
  seen.length = 0;
  assert.deepEqual({ line, ...(await etcdctl(endpoint, args, stdin)) }, { line, ...expected });
}
