/**
 * The agent: the main process of each container of a member or of the proxy. Its arguments are its port, the hash of
 * the run's token, and how many seconds to wait for the harness. It exits when the harness has gone, so the pods of an
 * abandoned run stop. It may run in any image, and so must not import an npm package.
 */

import { join } from "node:path";
import { exitAfterOutput } from "../../../../env/node/exit.ts";
import { AGENT_DIR, DATA_DIR } from "./protocol.ts";
import { acceptHarness, serveHarness } from "./server.ts";

const [port = "", tokenHash = "", waitSeconds = ""] = process.argv.slice(2);
const terminating = new AbortController();
process.on("SIGTERM", () => terminating.abort());
const waiting = new AbortController();
setTimeout(() => waiting.abort(), Number(waitSeconds) * 1000).unref();
terminating.signal.addEventListener("abort", () => waiting.abort());
try {
  const socket = await acceptHarness({ port: Number(port) }, tokenHash, waiting.signal);
  const folders = { own: AGENT_DIR, dataDir: DATA_DIR, logFile: join(AGENT_DIR, `${port}.log`) };
  await serveHarness(socket, folders, terminating.signal);
} catch (error) {
  if (!waiting.signal.aborted) throw error;
}
await exitAfterOutput();
