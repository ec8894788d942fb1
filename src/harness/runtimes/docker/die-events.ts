/** Follows the engine's `die` events, to learn when a cluster's containers exit. */
import type { Readable } from "node:stream";
import type { ClusterEvents } from "../../cluster/host.ts";
import type { Engine } from "./engine/engine.ts";
import { LABEL } from "./labels.ts";

export interface DieEventWatch {
  close(): void;
}

/**
 * Calls `died` with the container's `part` label (a member's name or the proxy's) and its exit code. A broken event
 * stream is reported to `events`, as the exit of a helper.
 */
export async function watchDieEvents(
  { dockerode }: Engine,
  cluster: string,
  died: (part: string, exitCode: number) => void,
  events: ClusterEvents,
): Promise<DieEventWatch> {
  const end = new AbortController();
  // Podman 4.3 reports the event as "die" too, but filters it by its own name.
  const filters = { label: [`${LABEL.cluster}=${cluster}`], type: ["container" as const], event: ["die", "died"] };
  const stream = (await dockerode.getEvents({ filters, abortSignal: end.signal })) as unknown as Readable;
  stream.on("error", () => undefined);
  stream.once("close", () => {
    if (!end.signal.aborted) events.helperExited("docker engine", { code: null, signal: null });
  });
  let text = "";
  stream.setEncoding("utf8");
  stream.on("data", (part: string) => {
    const lines = (text + part).split("\n");
    text = lines.pop() ?? "";
    for (const line of lines) {
      const event = parseDieEvent(line);
      if (event !== null) died(event.part, event.exitCode);
    }
  });
  return {
    close: () => {
      end.abort();
      stream.destroy();
    },
  };
}

/** Returns null unless the line is a `die` event of one of our containers. */
export function parseDieEvent(line: string): { readonly part: string; readonly exitCode: number } | null {
  let event: { readonly Action?: unknown; readonly Actor?: { readonly Attributes?: Record<string, unknown> } };
  try {
    event = JSON.parse(line);
  } catch {
    return null;
  }
  const attributes = event.Actor?.Attributes ?? {};
  const part = attributes[LABEL.part];
  const exitCode = Number(attributes["exitCode"]);
  return event.Action === "die" && typeof part === "string" && Number.isInteger(exitCode) ? { part, exitCode } : null;
}
