/** The agent's side of the connection: it serves the one harness that knows the run's token. */
import { mkdirSync, openSync, readSync } from "node:fs";
import { createServer, type Socket } from "node:net";
import { createInterface } from "node:readline";
import { type AgentFolders, handlersOf } from "./operations.ts";
import { AGENT_BEAT_MS, type AgentMessage, hashOfToken, type Request } from "./protocol.ts";

const TOKEN_TIMEOUT_MS = 5000;
const TOKEN_MAX_BYTES = 256;
const STRANGERS_MAX = 32;
const LOG_POLL_MS = 100;
const LOG_PIECE_BYTES = 256 * 1024;

/** Resolves with the first connection that sends the token, and stops listening. Rejects if `signal` aborts first. */
export function acceptHarness(
  address: { readonly host?: string; readonly port: number },
  tokenHash: string,
  signal: AbortSignal,
): Promise<Socket> {
  return new Promise((resolve, reject) => {
    const server = createServer({ noDelay: true, keepAlive: true }, (socket) => {
      const late = setTimeout(() => socket.destroy(), TOKEN_TIMEOUT_MS).unref();
      let received = "";
      socket.on("error", () => undefined);
      socket.on("data", function read(chunk: Buffer) {
        received += chunk.toString("latin1");
        if (!received.endsWith("\n") && received.length <= TOKEN_MAX_BYTES) return;
        if (!server.listening || hashOfToken(received.trimEnd()) !== tokenHash) return void socket.destroy();
        clearTimeout(late);
        server.close();
        resolve(socket.off("data", read));
      });
    });
    server.maxConnections = STRANGERS_MAX;
    signal.addEventListener("abort", () => reject(signal.reason), { once: true });
    server.on("error", reject).listen({ ...address, signal });
  });
}

/**
 * Serves requests until the connection closes. When `terminating` aborts, the harness is told so before the server
 * ends with the pod, and therefore cannot take that for a crash.
 */
export async function serveHarness(socket: Socket, folders: AgentFolders, terminating: AbortSignal): Promise<void> {
  const send = (message: AgentMessage): void => void (socket.writable && socket.write(`${JSON.stringify(message)}\n`));
  mkdirSync(folders.dataDir, { recursive: true, mode: 0o700 });
  // The server writes to a file, so that a slow harness cannot block it.
  const log = openSync(folders.logFile, "a+");
  const piece = Buffer.alloc(LOG_PIECE_BYTES);
  let sentBytes = 0;
  const sendLog = (isComplete: boolean): void => {
    while (isComplete || !socket.writableNeedDrain) {
      const bytes = readSync(log, piece, 0, piece.length, sentBytes);
      if (bytes === 0) return;
      sentBytes += bytes;
      send({ kind: "log", base64: piece.toString("base64", 0, bytes) });
    }
  };
  const handlers = handlersOf(folders, (exit) => {
    sendLog(true);
    send({ kind: "exit", exit });
  });
  const respond = async ({ id, operation, args }: Request): Promise<void> => {
    try {
      const result = await (handlers[operation] as (...args: readonly unknown[]) => unknown)(...args);
      if (operation === "run") sendLog(true);
      send({ kind: "response", id, result });
    } catch (error) {
      send({ kind: "response", id, error: (error as Error).message });
    }
  };
  const timers = [
    setInterval(() => sendLog(false), LOG_POLL_MS),
    setInterval(() => send({ kind: "beat" }), AGENT_BEAT_MS),
  ];
  terminating.addEventListener("abort", () => {
    send({ kind: "terminating" });
    socket.destroySoon();
  });
  createInterface({ input: socket })
    .on("error", () => undefined)
    .on("line", (line) => void respond(JSON.parse(line) as Request));
  send({ kind: "beat" });
  await new Promise((resolve) => socket.once("close", resolve));
  for (const timer of timers) clearInterval(timer);
  await handlers.kill();
}
