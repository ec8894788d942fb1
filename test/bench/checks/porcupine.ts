/** Runs Porcupine on a synthetic history, through the Go program in `porcupine/`, which Go builds on demand. */
import { spawnSync } from "node:child_process";
import { fileURLToPath } from "node:url";
import type { OperationRecord } from "../../../src/harness/model/history.ts";

const PROGRAM = fileURLToPath(new URL("../../../../test/bench/checks/porcupine", import.meta.url));
/** Time to fetch the module, build the program and read the history. */
const BUILD_TIMEOUT_MS = 300_000;

export interface PorcupineLimits {
  readonly seconds: number;
  readonly megabytes: number;
}

export interface PorcupineResult {
  readonly verdict: "valid" | "invalid" | "timeout" | "out of memory";
  /** Of the check alone, on all threads. */
  readonly cpuMs: number;
  readonly megabytes: number;
}

/** Checks operations whose keys and values are numbers. Returns null without Go, and throws if the program fails. */
export function runPorcupine(operations: readonly OperationRecord[], limits: PorcupineLimits): PorcupineResult | null {
  const input = operations
    .filter(({ request, outcome }) => outcome.kind === "ok" || request.kind !== "get")
    .map(({ request, outcome, startNs, endNs }) => {
      const response = outcome.kind === "ok" ? outcome.response : null;
      return {
        kind: request.kind,
        key: Number(request.key),
        value: request.kind === "put" ? Number(request.value) : 0,
        ifModRevision: request.condition?.equals,
        startNs,
        endNs,
        unknown: response === null,
        revision: response?.revision,
        deleted: response?.kind === "delete" ? response.deleted : 0,
        read: response?.kind === "get" && response.kv ? { ...response.kv, value: Number(response.kv.value) } : {},
      };
    });
  const flags = [`-timeout=${limits.seconds}s`, `-megabytes=${limits.megabytes}`];
  const { error, status, stdout, stderr } = spawnSync("go", ["run", ".", ...flags], {
    cwd: PROGRAM,
    input: JSON.stringify(input),
    encoding: "utf8",
    timeout: BUILD_TIMEOUT_MS + limits.seconds * 1000,
  });
  if ((error as NodeJS.ErrnoException | undefined)?.code === "ENOENT") return null;
  if (status !== 0) throw new Error(`Porcupine could not be run: ${stderr.trim() || error?.message}`);
  return JSON.parse(stdout);
}
