/** Connects the failpoints to the process: their HTTP endpoint, and what it means to panic and to sleep. */
import { writeSync } from "node:fs";
import { createServer } from "node:http";
import { FAILPOINT_NAMES, type Reach } from "./failpoints.ts";
import { Gofail } from "./gofail.ts";

const BODY_MAX_CHARACTERS = 100;
const STDERR = 2;

/**
 * Serves the endpoint at `address`, which must be on 127.0.0.1 because it has no authentication, and arms the points
 * in `atStart`. Returns a one-line reason if either is invalid. A port that is in use ends the process.
 */
export function serveFailpoints(address: string, atStart: string): Reach | string {
  const port = Number(/^127\.0\.0\.1:(\d{1,5})$/.exec(address)?.[1]);
  if (!(port <= 65_535)) return `GOFAIL_HTTP must be 127.0.0.1:PORT, not ${address}`;
  const gofail = new Gofail(FAILPOINT_NAMES, { panic, sleep });
  const invalid = gofail.armAll(atStart);
  if (invalid !== null) return `GOFAIL_FAILPOINTS: ${invalid}`;
  const server = createServer((request, response) => {
    let body = "";
    request.on("data", (part: Buffer) => {
      if (body.length <= BODY_MAX_CHARACTERS) body += part.toString("latin1");
    });
    request.on("end", () => {
      const { status, text } = gofail.respond(request.method ?? "", request.url ?? "", body);
      response.writeHead(status).end(text);
    });
  });
  server.listen(port, "127.0.0.1").unref();
  return (...points) => gofail.reach(points);
}

/** Logs Go's message. Unlike `process.exit`, SIGKILL does not let LMDB's thread finish its transaction. */
function panic(point: string): void {
  writeSync(STDERR, `panic: failpoint panic: ${point}\n`);
  process.kill(process.pid, "SIGKILL");
}

function sleep(ms: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}
