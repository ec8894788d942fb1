/** Runs a command in a pod. */
import { once } from "node:events";
import { shortened } from "../api/failures.ts";
import { CHANNEL, openWebSocket, type WebSocket } from "../api/websocket.ts";
import { KubernetesError } from "../error.ts";
import type { RunNamespace } from "../namespace/run-namespace.ts";
import { MAIN_CONTAINER } from "./spec.ts";

const IDLE_TIMEOUT_MS = 60_000;
const TEXT_MAX_CHARACTERS = 64 * 1024;
const INPUT_PIECE_BYTES = 32 * 1024;
/** Higher exit codes mean that the runtime could not start the command, or that it was killed. */
const OWN_EXIT_CODE_MAX = 125;
const SUCCESS = Symbol("the command has succeeded");

interface ExecOptions {
  /** The command's input. It is never closed, which older API servers cannot do, so it must show where it ends. */
  readonly input?: Uint8Array;
  /** Receives the output. If it throws, the command is abandoned and `execOnce` rejects with that error. */
  readonly onOutput?: (chunk: Buffer) => void;
  readonly signal?: AbortSignal | undefined;
}

interface ExecStatus {
  readonly status?: string;
  readonly message?: string;
  readonly details?: { readonly causes?: readonly { readonly reason?: string; readonly message?: string }[] };
}

/** `execOnce` under the retry policy, so the command must be safe to repeat. Rejects as `RunNamespace.reach` does. */
export function execInPod(
  namespace: RunNamespace,
  pod: string,
  command: readonly string[],
  options: Omit<ExecOptions, "onOutput"> = {},
): Promise<string> {
  return namespace.reach(pod, () => execOnce(namespace, pod, command, options), options.signal);
}

/**
 * Runs `command` in the pod's main container, without a shell. Resolves with up to 64 KiB of its output, unless
 * `onOutput` takes that. Rejects with the signal's reason, or with a `KubernetesError`, which is transient unless the
 * command was refused or has itself failed.
 */
export async function execOnce(
  namespace: RunNamespace,
  pod: string,
  command: readonly string[],
  { input, onOutput, signal }: ExecOptions,
): Promise<string> {
  const ended = new AbortController();
  const until = AbortSignal.any([namespace.until(signal), ended.signal]);
  const fail = (reason: string, isTransient = true): void =>
    ended.abort(new KubernetesError(`a command in pod ${pod} failed: ${shortened(reason)}`, { isTransient }));
  const text = { output: "", errors: "" };
  const take = (channel: number | undefined, chunk: Buffer): void => {
    if (channel === CHANNEL.output && onOutput !== undefined) onOutput(chunk);
    else if (channel !== CHANNEL.status) {
      const key = channel === CHANNEL.output ? "output" : "errors";
      if (text[key].length < TEXT_MAX_CHARACTERS) text[key] += chunk.toString();
    } else {
      const { status, message = "no reason given", details } = parseStatus(chunk);
      const exitCode = Number(details?.causes?.find(({ reason }) => reason === "ExitCode")?.message);
      if (status === "Success") ended.abort(SUCCESS);
      else fail(text.errors.trim().split("\n").at(-1) || message, !(exitCode <= OWN_EXIT_CODE_MAX));
    }
  };
  const attach = (socket: WebSocket): void => {
    const idle = setTimeout(() => fail("timed out"), IDLE_TIMEOUT_MS);
    ended.signal.addEventListener("abort", () => {
      clearTimeout(idle);
      socket.terminate();
    });
    for (const end of ["close", "error"] as const) socket.on(end, () => fail("the connection was lost"));
    socket.on("message", (data) => {
      // The API server opens each channel with an empty message.
      if (until.aborted || data.length < 2) return;
      idle.refresh();
      try {
        take(data[0], data.subarray(1));
      } catch (error) {
        ended.abort(error);
      }
    });
    for (let at = 0; input !== undefined && at < input.length; at += INPUT_PIECE_BYTES) {
      const message = Buffer.concat([Buffer.of(CHANNEL.input), input.subarray(at, at + INPUT_PIECE_BYTES)]);
      socket.send(message, () => until.aborted || idle.refresh());
    }
  };
  const streams = { stdin: String(input !== undefined), stdout: "true", stderr: "true" };
  const query = new URLSearchParams({ container: MAIN_CONTAINER, ...streams });
  for (const word of command) query.append("command", word);
  try {
    await openWebSocket(
      namespace.api,
      `${namespace.path("pods")}/${pod}/exec?${query}`,
      namespace.until(signal),
      attach,
    );
    if (!until.aborted) await once(until, "abort");
    if (until.reason !== SUCCESS) throw until.reason;
    return text.output;
  } finally {
    ended.abort();
  }
}

function parseStatus(chunk: Buffer): ExecStatus {
  try {
    return Object(JSON.parse(chunk.toString())) as ExecStatus;
  } catch {
    return { message: chunk.toString() };
  }
}
