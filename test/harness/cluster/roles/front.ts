/**
 * A stand-in for a store's front: `front.js PORT HOST:PORT FILE` forwards TCP connections. Like PostgreSQL, it has a
 * child outside its process group, whose ID it writes to FILE. It stops on SIGINT only.
 */
import { spawn } from "node:child_process";
import { writeFileSync } from "node:fs";
import { connect, createServer } from "node:net";

const [port, upstream = "", file = ""] = process.argv.slice(2);
const child = spawn(process.execPath, ["-e", "setTimeout(() => {}, 600_000)"], { detached: true, stdio: "ignore" });
writeFileSync(file, String(child.pid));
process.on("SIGTERM", () => undefined);
process.on("SIGINT", () => {
  child.kill();
  process.exit(0);
});
createServer((client) => {
  const server = connect(Number(upstream.split(":")[1]), "127.0.0.1");
  for (const [from, to] of [
    [client, server],
    [server, client],
  ] as const)
    from
      .on("error", () => undefined)
      .on("close", () => to.destroy())
      .pipe(to);
}).listen(Number(port), "127.0.0.1");
