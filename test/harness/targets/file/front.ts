/**
 * A store that forwards gRPC to another, and answers some methods with UNIMPLEMENTED. Arguments: its port, the other's
 * address, and the names of those methods. With OUTAGE=FIRST-LAST, it refuses the puts of those numbers as UNAVAILABLE.
 */
import { connect, createServer } from "node:http2";

const [port, backend, ...refused] = process.argv.slice(2);
const ignore = (): void => {};
const statusOnly = (code: number) => ({ ":status": 200, "content-type": "application/grpc", "grpc-status": code });

const [firstRefused = 0, lastRefused = 0] = process.env["OUTAGE"]?.split("-").map(Number) ?? [];

let puts = 0;
let session = connect(`http://${backend}`).on("error", ignore);
createServer()
  .on("stream", (stream, headers) => {
    stream.on("error", ignore);
    if (refused.some((method) => headers[":path"]?.endsWith(`/${method}`)))
      return stream.respond(statusOnly(12), { endStream: true });
    if (headers[":path"]?.endsWith("/Put") && ++puts >= firstRefused && puts <= lastRefused)
      return stream.respond(statusOnly(14), { endStream: true });
    if (session.closed || session.destroyed) session = connect(`http://${backend}`).on("error", ignore);
    const upstream = session.request(headers).on("error", ignore);
    let trailers = { "grpc-status": "14" } as object;
    upstream.on("trailers", (received) => {
      trailers = received;
    });
    upstream.on("response", (received) => {
      if (stream.destroyed) return;
      if ("grpc-status" in received) return stream.respond(received, { endStream: true });
      stream.respond(received, { waitForTrailers: true });
      stream.on("wantTrailers", () => stream.sendTrailers({ ...trailers }));
      upstream.pipe(stream, { end: false });
    });
    upstream.on("close", () => {
      if (stream.destroyed) return;
      if (stream.headersSent) stream.end();
      else stream.respond(statusOnly(14), { endStream: true });
    });
    stream.on("close", () => upstream.destroy()).pipe(upstream);
  })
  .listen(Number(port), "127.0.0.1");
