/** Opens the WebSocket of an exec. Each message starts with the number of its channel. */
import type { IncomingMessage } from "node:http";
import { createRequire } from "node:module";
import { type KubernetesApi, REQUEST_TIMEOUT_MS, untilAborted } from "./api.ts";

/** Version 4 reports the exit status as JSON. Version 5 only adds the closing of a channel. */
const PROTOCOLS = ["v5.channel.k8s.io", "v4.channel.k8s.io"];
export const CHANNEL = { input: 0, output: 1, errors: 2, status: 3 } as const;

/** The part of the package `ws` that is used. It has no type declarations of its own. */
export interface WebSocket {
  on(event: "message", listener: (data: Buffer) => void): void;
  on(event: "open" | "close" | "error", listener: (error: unknown) => void): void;
  on(event: "unexpected-response", listener: (request: unknown, response: IncomingMessage) => void): void;
  send(data: Uint8Array, onSent: () => void): void;
  terminate(): void;
}

const WebSocket = createRequire(import.meta.url)("ws") as new (
  url: string,
  protocols: readonly string[],
  options: object,
) => WebSocket;

/**
 * Makes one attempt to connect. `onOpen` is called before any message arrives, and then owns the socket. Rejects with
 * `KubernetesError`, or with the signal's reason.
 */
export function openWebSocket(
  api: KubernetesApi,
  path: string,
  signal: AbortSignal,
  onOpen: (socket: WebSocket) => void,
): Promise<void> {
  return api.authenticated(signal, async (options) => {
    const url = `${api.client.server.replace(/^http/, "ws")}${path}`;
    const socket = new WebSocket(url, PROTOCOLS, { ...options, perMessageDeflate: false });
    const opened = new Promise<void>((resolve, reject) => {
      socket.on("error", reject);
      socket.on("unexpected-response", (_, response) => void api.refusal("GET", response).then(reject));
      socket.on("open", () => resolve(onOpen(socket)));
    });
    const timeout = AbortSignal.timeout(REQUEST_TIMEOUT_MS);
    await untilAborted(opened, AbortSignal.any([signal, timeout])).catch((error: unknown) => {
      socket.terminate();
      throw timeout.aborted ? timeout.reason : error;
    });
  });
}
