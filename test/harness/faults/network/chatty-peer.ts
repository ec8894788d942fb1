/**
 * chatty-peer.js CLIENT-PORT PEER-PORT: a process that dials where it is told to. On both ports, it answers the line
 * "ping", sends ticks forever after "tick", and after "dial HOST PORT" reports whether that address answers. After
 * "chat HOST PORT" it exchanges ticks with that address, and reports the port of its own end.
 */
import { connect, createServer, type Socket } from "node:net";
import { createInterface } from "node:readline";

const TICK_MS = 10;

function tick(socket: Socket): void {
  const timer = setInterval(() => socket.write("."), TICK_MS);
  socket.once("close", () => clearInterval(timer));
}

function serve(socket: Socket): void {
  socket.on("error", () => undefined);
  const lines = createInterface({ input: socket }).on("error", () => undefined);
  lines.once("line", (line) => {
    const [verb, host = "", port] = line.split(" ");
    if (verb === "ping") return void socket.end("pong");
    if (verb === "tick") return tick(socket);
    const peer = connect({ host, port: Number(port) }).on("error", () => undefined);
    peer.write(verb === "dial" ? "ping\n" : "tick\n");
    peer.once("close", () => socket.end("unreachable"));
    peer.once("data", () => {
      socket.end(verb === "dial" ? "reached" : String(peer.localPort));
      if (verb === "chat") tick(peer);
    });
  });
}

for (const port of process.argv.slice(2)) createServer(serve).listen(Number(port), "127.0.0.1");
