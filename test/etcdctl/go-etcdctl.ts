/** Runs the newest etcdctl of Go etcd, whose output etcdctl-ts reproduces. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { splitWords } from "../../src/etcdctl/txn-parse.ts";
import { NEWEST_ETCDCTL } from "../support/etcd-tools.ts";
import { etcdctl, type Result } from "./world.ts";

const TIMEOUT_MS = 20_000;

/** The reason to skip tests that need Go's etcdctl, or false. */
export const NO_GO_ETCDCTL: string | false = NEWEST_ETCDCTL.skip;

/** Runs one command line. The result omits the log of Go's client library. Rejects if etcdctl does not exit in time. */
export function goEtcdctl(endpoint: string, args: readonly string[], stdin = ""): Promise<Result> {
  const options = { env: { ETCDCTL_ENDPOINTS: endpoint }, timeout: TIMEOUT_MS };
  return new Promise((resolve, reject) => {
    const child = execFile(NEWEST_ETCDCTL.etcdctl, args, options, (error, stdout, stderr) => {
      if (child.exitCode === null) reject(error);
      else resolve({ exit: child.exitCode, stdout, stderr: stderr.replace(/^\{"level":.*\n/gm, "") });
    });
    // A command may exit without reading its input.
    child.stdin?.on("error", () => {}).end(stdin);
  });
}

/** Masks the duration that a command reports, and the spaces that Go's protobuf text format varies between builds. */
export function masked({ stdout, ...rest }: Result): Result {
  return { ...rest, stdout: stdout.replace(/(took (= )?)[\d.]+[µm]?s/g, "$1T").replace(/ +alarm:/g, " alarm:") };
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
  assert.deepEqual({ line, ...masked(await etcdctl(endpoint, args, stdin)) }, { line, ...masked(expected) });
}
