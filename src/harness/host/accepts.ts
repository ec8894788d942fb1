/** Tests whether something listens at an address. */
import { connect } from "node:net";

/** Whether a TCP connection succeeds within `timeoutMs`. Never rejects. */
export function accepts(host: string, port: number, timeoutMs: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ host, port, timeout: timeoutMs });
    socket.on("connect", () => resolve(true));
    for (const end of ["connect", "timeout", "error"] as const) socket.on(end, () => socket.destroy());
    socket.on("close", () => resolve(false));
  });
}
