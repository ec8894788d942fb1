/**
 * The peer dialer's process (see dialer.ts). Its one argument is a JSON list of `DialerRoute`. It runs until SIGTERM.
 */
import { exitNow } from "../../../env/node/exit.ts";
import type { DialerRoute } from "./dialer.ts";
import { createSocksServer } from "./socks.ts";

const USAGE_EXIT_CODE = 64;
const ENVIRONMENT_EXIT_CODE = 69;

function main(): void {
  const routes = readRoutes(process.argv[2] ?? "");
  if (routes === null) exitNow(USAGE_EXIT_CODE, "peer-dialer: the argument is not a list of routes");
  const servers = routes.map(({ socksPort, ports }) => {
    const portOf = new Map(Object.entries(ports));
    const server = createSocksServer((destination) => portOf.get(destination) ?? null);
    server.listen({ host: "127.0.0.1", port: socksPort, exclusive: true });
    return server;
  });
  for (const server of servers)
    server.once("error", (error) => exitNow(ENVIRONMENT_EXIT_CODE, `peer-dialer: ${error.message}`));
}

/** Returns null unless `text` is a non-empty list of routes. */
function readRoutes(text: string): readonly DialerRoute[] | null {
  try {
    const value: unknown = JSON.parse(text);
    return Array.isArray(value) && value.length > 0 && value.every(isRoute) ? value : null;
  } catch {
    return null;
  }
}

function isRoute(value: unknown): value is DialerRoute {
  const route = value as DialerRoute | null;
  return (
    Number.isInteger(route?.socksPort) &&
    typeof route?.ports === "object" &&
    route.ports !== null &&
    Object.values(route.ports).every(Number.isInteger)
  );
}

main();
