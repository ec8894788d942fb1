/** A child process of `bench/grpc`: a server or client of one implementation, controlled over IPC. */
import { type Client, connect } from "./clients.ts";
import { listen } from "./servers.ts";
import type { Command, Reply } from "./shared.ts";

let clients: Client[] = [];

function cpuMicros(): number {
  const { user, system } = process.cpuUsage();
  return user + system;
}

/**
 * Closed loop: each client keeps `inFlight` calls open for `durationMs`. Resolves with the number of calls once all
 * have ended.
 */
function load(inFlight: number, durationMs: number): Promise<number> {
  return new Promise((resolve) => {
    const endMs = performance.now() + durationMs;
    let calls = 0;
    let running = clients.length * inFlight;
    let checked = 0;
    let over = false;
    for (const client of clients) {
      const next = (): void => {
        calls++;
        if (++checked % 64 === 0) over = performance.now() >= endMs;
        if (!over) client.call(next);
        else if (--running === 0) resolve(calls);
      };
      for (let i = 0; i < inFlight; i++) client.call(next);
    }
  });
}

async function execute(command: Command): Promise<Reply> {
  switch (command.action) {
    case "listen":
      return { port: await listen(command.kind) };
    case "cpu":
      return { cpuMicros: cpuMicros() };
    case "connect":
      clients = await Promise.all(
        Array.from({ length: command.connections }, () => connect(command.kind, command.port)),
      );
      return {};
    case "load": {
      const before = cpuMicros();
      const calls = await load(command.inFlight, command.durationMs);
      return { calls, cpuMicros: cpuMicros() - before };
    }
    case "disconnect":
      for (const client of clients) client.close();
      clients = [];
      return {};
  }
}

process.on("message", (command: Command) => {
  execute(command).then((reply) => process.send?.(reply));
});
process.on("disconnect", () => process.exit(0));
