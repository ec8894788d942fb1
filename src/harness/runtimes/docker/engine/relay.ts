/** A local Unix socket that relays to a remote engine. */
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pipeline } from "node:stream";
import type { EngineEndpoint } from "./context.ts";
import { dialEngine } from "./dial.ts";

/**
 * Resolves with the path of a socket that only this user can open, and that lasts as long as this process. The
 * libraries and the Docker CLI all treat a socket alike, but differ on TLS, ssh and contexts.
 */
export async function relayEngine(endpoint: EngineEndpoint): Promise<string> {
  const folder = mkdtempSync(join(tmpdir(), "faultline-engine-"));
  process.once("exit", () => rmSync(folder, { recursive: true, force: true }));
  // A client that has half-closed its side still expects the response.
  const server = createServer({ allowHalfOpen: true }, (client) => {
    const engine = dialEngine(endpoint);
    // If either side fails, both are closed, which is all that the client needs to know.
    pipeline(client, engine, client, () => undefined);
  });
  server.unref();
  const path = join(folder, "docker.sock");
  await once(server.listen(path), "listening");
  return path;
}
