import { connect } from "node:net";
import type { ToxiproxyClient } from "../../../toxiproxy/client.ts";

/** As long as a proxy on this machine may take to count what it was sent. */
const LIMIT_MS = 200;
/** Every etcd answers it, on each of its ports; etcd-ts hangs up on peers' ports. */
const QUESTION = "GET /version HTTP/1.1\r\nHost: faultline\r\nConnection: close\r\n\r\n";

/**
 * Sends a question through each proxy, so that a cut shows also on lines that members have nothing to say on. Leaves out those that listen
 * elsewhere than on this machine. Never rejects: what comes of it is in the proxies' counts.
 */
export async function knock(proxies: readonly string[], toxiproxy: ToxiproxyClient): Promise<void> {
  const states = await toxiproxy.proxies().catch(() => []);
  const ports = states.flatMap(({ name, listen, enabled }) => {
    const port = /^127\.0\.0\.1:(\d+)$/.exec(listen)?.[1];
    return port !== undefined && enabled && proxies.includes(name) ? [Number(port)] : [];
  });
  await Promise.all(ports.map(ask));
}

/** Resolves when it is answered, refused or ended, or after a while. */
function ask(port: number): Promise<void> {
  return new Promise((resolve) => {
    const socket = connect({ host: "127.0.0.1", port, timeout: LIMIT_MS });
    socket.on("connect", () => socket.write(QUESTION));
    for (const end of ["data", "timeout", "error"] as const) socket.on(end, () => socket.destroy());
    socket.on("close", () => resolve());
  });
}
