/** A TCP proxy with one defect, for a target file: `broken-front-main.js LISTEN BACKEND DEFECT MARKER_FILE`. */
import { existsSync, writeFileSync, writeSync } from "node:fs";
import { connect, createServer } from "node:net";
import { parseEndpoint } from "../../../src/client/endpoints.ts";

const [listen = "", backend = "", defect = "none", marker = ""] = process.argv.slice(2);
const isFirstTry = !existsSync(marker);
let hasSeenFirstRow = false;
let isHung = false;

/** A row's keys contain its ID. Hangs and crashes strike in `range.missing`, which follows `range.key`. */
function inspect(request: Buffer): void {
  hasSeenFirstRow ||= request.includes("/range.key/");
  if (!request.includes("/range.missing/")) return;
  if (defect.endsWith("-later") && !hasSeenFirstRow) return;
  writeFileSync(marker, "");
  if (defect.endsWith(isFirstTry ? "-second" : "-once")) return;
  if (defect.startsWith("crash")) {
    writeSync(2, "panic: no slot 17\n");
    process.exit(2);
  }
  isHung = defect.startsWith("hang");
}

function changed(response: Buffer): Buffer {
  if (defect !== "camel-case") return response;
  return Buffer.from(response.toString("latin1").replaceAll('"mod_revision"', ' "modRevision"'), "latin1");
}

createServer({ noDelay: true }, (near) => {
  const far = connect({ ...parseEndpoint(backend).address, noDelay: true });
  const close = (): void => {
    near.destroy();
    far.end();
  };
  for (const socket of [near, far]) socket.on("error", close).on("close", close);
  far.on("data", (response) => near.write(changed(response)));
  near.on("data", (request) => {
    inspect(request);
    if (defect === "no-gateway" && request.includes("POST /v3/")) close();
    else if (!isHung) far.write(request);
  });
}).listen(parseEndpoint(listen).address);
