import { mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pipeline } from "node:stream";
import type { EngineEndpoint } from "./context.ts";
import { dialEngine } from "./dial.ts";

/**
 * A socket that only this user can open, and behind it the engine, wherever that is: libraries and Docker's own client understand
 * sockets alike, but TLS, ssh and contexts each in their own way. It lasts as long as this process. Answers its path.
 */
export async function relayEngine(endpoint: EngineEndpoint): Promise<string> {
  const folder = mkdtempSync(join(tmpdir(), "faultline-engine-"));
  process.once("exit", () => rmSync(folder, { recursive: true, force: true }));
  // Who has said all that he has to say still wants to hear the answer.
  const server = createServer({ allowHalfOpen: true }, (client) => {
    const engine = dialEngine(endpoint);
    // Both are closed when one breaks; that tells the client what there is to tell.
    pipeline(client, engine, client, () => undefined);
  });
  server.unref();
  const path = join(folder, "docker.sock");
  await new Promise<void>((resolve, reject) => {
    server.once("error", reject);
    server.listen(path, resolve);
  });
  return path;
}
