/** The messages of the floor (floor.ts): a step and a request number, padded to the size of a put. */
import type { Socket } from "node:net";

export const MESSAGE_BYTES = 300;
export const STEP = {
  watch: 0,
  follow: 1,
  serializable: 2,
  linearizable: 3,
  write: 4,
  confirm: 5,
  append: 6,
  appended: 7,
  committed: 8,
  done: 9,
  event: 10,
} as const;

export function send(socket: Socket, step: number, request: number): void {
  const message = Buffer.allocUnsafe(MESSAGE_BYTES);
  message.writeUInt32LE(request, message.writeUInt8(step));
  socket.write(message);
}

export function onMessage(socket: Socket, handle: (step: number, request: number, from: Socket) => void): Socket {
  let partial: Buffer | null = null;
  // The processes end by being killed, which resets their connections.
  socket.setNoDelay(true).on("error", () => {});
  return socket.on("data", (chunk) => {
    const bytes = partial === null ? chunk : Buffer.concat([partial, chunk]);
    let at = 0;
    for (; at + MESSAGE_BYTES <= bytes.length; at += MESSAGE_BYTES)
      handle(bytes.readUInt8(at), bytes.readUInt32LE(at + 1), socket);
    partial = at < bytes.length ? bytes.subarray(at) : null;
  });
}
