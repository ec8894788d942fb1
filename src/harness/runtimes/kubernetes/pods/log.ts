/** Follows a pod's log, across dropped connections. */
import { createInterface } from "node:readline";
import { setTimeout as delay } from "node:timers/promises";
import { hasStatus, KubernetesError, PodGoneError } from "../error.ts";
import type { RunNamespace } from "../namespace/run-namespace.ts";
import { MAIN_CONTAINER } from "./spec.ts";
import { hasEnded } from "./status.ts";

const RECONNECT_DELAY_MS = 500;
/** A connection is renewed after this much silence, because a load balancer may have dropped it without notice. */
const IDLE_TIMEOUT_MS = 30_000;
/** The log of an ended pod may have gone with its node, and a replacement pod may be waiting. */
const LAST_READ_RETRY_MS = 5000;
/** The kubelet's timestamp has nine decimals, so timestamps compare as strings. */
const STAMPED = /^(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{9}(?:Z|[+-]\d\d:\d\d)) (.*)$/s;

/** Remembers how far a log has been read, to drop the lines that a new connection repeats. */
export class LogPosition {
  /** The latest timestamp, and the number of lines that had it. */
  stamp = "";
  #lines = 0;

  /** Returns the filter for one connection: a line's text, or null if it was seen before or is not from the pod. */
  resume(): (line: string) => string | null {
    const seenUntil = this.stamp;
    let repeated = this.#lines;
    return (line) => {
      const [, stamp, text = ""] = STAMPED.exec(line) ?? [];
      if (stamp === undefined || stamp < seenUntil || (stamp === seenUntil && repeated-- > 0)) return null;
      if (stamp > this.stamp) [this.stamp, this.#lines] = [stamp, 0];
      if (stamp === this.stamp) this.#lines++;
      return text;
    };
  }
}

/**
 * Passes each line of the main container's log to `onLine`, once. Resolves when the container has ended and its log is
 * read, when the pod is gone, or when `signal` aborts. Rejects with `KubernetesError` if the log stays out of reach.
 */
export async function followLog(
  namespace: RunNamespace,
  pod: string,
  onLine: (text: string) => void,
  signal?: AbortSignal,
): Promise<void> {
  const until = namespace.until(signal);
  const position = new LogPosition();
  const read = (): Promise<boolean> => readLog(namespace, pod, position, onLine, until);
  const readRest = async (): Promise<void> => {
    if (!(await read())) throw cutOff(pod);
  };
  try {
    for (;;) {
      // The state is read first, so that the last pass gets everything that the container wrote.
      const found = await namespace.pod(pod, until);
      if (found === undefined) return;
      if (hasEnded(found))
        return await namespace.api.retry(readRest, { signal: until, retryMs: LAST_READ_RETRY_MS }).catch((error) => {
          if (hasStatus(error, 401, 403)) throw error;
        });
      await namespace.reach(pod, read, until).catch((error: unknown) => {
        if (!(error instanceof PodGoneError)) throw error;
      });
      await delay(RECONNECT_DELAY_MS, undefined, { signal: until });
    }
  } catch (error) {
    if (!until.aborted) throw error;
  }
}

function cutOff(pod: string): KubernetesError {
  return new KubernetesError(`the log of pod ${pod} was cut off`, { isTransient: true });
}

/** Reads from one connection, and resolves with whether that ended in order. Rejects if it breaks before a line. */
async function readLog(
  namespace: RunNamespace,
  pod: string,
  position: LogPosition,
  onLine: (text: string) => void,
  signal: AbortSignal,
): Promise<boolean> {
  const { api } = namespace;
  const query = new URLSearchParams({ container: MAIN_CONTAINER, follow: "true", timestamps: "true" });
  if (position.stamp !== "") query.set("sinceTime", position.stamp.replace(/\.\d+/, ""));
  const path = `${namespace.path("pods")}/${pod}/log?${query}`;
  return await api.authenticated(signal, async (options) => {
    const idle = new AbortController();
    const timer = setTimeout(() => idle.abort(), IDLE_TIMEOUT_MS);
    const textOf = position.resume();
    let hasLine = false;
    try {
      const input = await api.send("GET", path, options, AbortSignal.any([signal, idle.signal]));
      await new Promise((resolve) => {
        const lines = createInterface({ input }).on("error", resolve).on("close", resolve);
        lines.on("line", (line) => {
          timer.refresh();
          hasLine = true;
          const text = textOf(line);
          if (text !== null) onLine(text);
        });
      });
      // A connection that keeps breaking before its first line must use up the retry timeout, like one that is refused.
      if (!hasLine && !input.complete && !idle.signal.aborted) throw cutOff(pod);
      return input.complete;
    } finally {
      clearTimeout(timer);
    }
  });
}
