/** Runs a command in a pod. */
import { PassThrough, Writable } from "node:stream";
import { untilAborted } from "../api/api.ts";
import { KubernetesError } from "../error.ts";
import type { RunNamespace } from "../namespace/run-namespace.ts";
import { MAIN_CONTAINER } from "./spec.ts";

const IDLE_TIMEOUT_MS = 60_000;
const TEXT_MAX_CHARACTERS = 64 * 1024;
const INPUT_PIECE_BYTES = 32 * 1024;

export interface ExecOptions {
  /** The command's input. It is never closed, which older API servers cannot do, so it must show where it ends. */
  readonly input?: Uint8Array;
  /** Receives the output. If it throws, the command is abandoned and `execInPod` rejects with that error. */
  readonly onOutput?: (chunk: Buffer) => void;
  readonly signal?: AbortSignal | undefined;
}

/**
 * Runs `command` in the pod's main container, without a shell. Resolves with up to 64 KiB of its output, unless
 * `onOutput` takes that. Rejects with `KubernetesError` if it fails or is silent for a minute, or with the signal's
 * reason.
 */
export async function execInPod(
  namespace: RunNamespace,
  pod: string,
  command: readonly string[],
  { input, onOutput, signal }: ExecOptions = {},
): Promise<string> {
  const failed = new AbortController();
  const until = AbortSignal.any([namespace.until(signal), failed.signal]);
  const fail = (reason: string): void => failed.abort(new KubernetesError(`a command in pod ${pod} failed: ${reason}`));
  const idle = setTimeout(() => fail("timed out"), IDLE_TIMEOUT_MS);
  const text = { output: "", errors: "" };
  const keep = (key: keyof typeof text) => (chunk: Buffer) => {
    if (text[key].length < TEXT_MAX_CHARACTERS) text[key] += chunk.toString();
  };
  const sink = (take: (chunk: Buffer) => void): Writable =>
    new Writable({
      write(chunk: Buffer, _, done) {
        idle.refresh();
        try {
          if (!until.aborted) take(chunk);
        } catch (error) {
          failed.abort(error);
        }
        done();
      },
    });
  const stdin = input === undefined ? null : new PassThrough();
  for (let at = 0; input !== undefined && at < input.length; at += INPUT_PIECE_BYTES)
    stdin?.write(input.subarray(at, at + INPUT_PIECE_BYTES));
  const done = new AbortController();
  const succeeded = new Promise<void>((resolve) => {
    const [stdout, stderr] = [sink(onOutput ?? keep("output")), sink(keep("errors"))];
    namespace.api.client
      .exec(namespace.name, pod, MAIN_CONTAINER, command, stdout, stderr, stdin, false, ({ status, message }) => {
        if (status === "Success") resolve();
        else fail(text.errors.trim().split("\n").at(-1) || (message ?? "no reason given"));
      })
      .then(
        (socket) => {
          for (const end of ["close", "error"] as const) socket.on(end, () => fail("the connection was lost"));
          if (done.signal.aborted) socket.terminate();
          done.signal.addEventListener("abort", () => socket.terminate());
        },
        (error: Error) => fail(error.message),
      );
  });
  try {
    await untilAborted(succeeded, until);
    return text.output;
  } finally {
    clearTimeout(idle);
    done.abort();
  }
}
