/** The real `StreamNetwork`, over plain TCP and Unix sockets. */
import net from "node:net";
import type { StreamNetwork } from "../streams.ts";
import {
  HIGH_WATER_MARK_BYTES,
  KEEP_ALIVE_MS,
  listenSockets,
  remoteOf,
  SocketStream,
  socketAddress,
} from "./socket-stream.ts";

const DIALLING = {
  noDelay: true,
  keepAlive: true,
  keepAliveInitialDelay: KEEP_ALIVE_MS,
  writableHighWaterMark: HIGH_WATER_MARK_BYTES,
};

/** TCP_NODELAY is set on every connection. A stream's `remote` is the peer's "host:port". */
export const nodeStreams: StreamNetwork = {
  listen(address, accept) {
    return listenSockets(address, (socket) => accept(new SocketStream(socket, remoteOf(socket), "connect")));
  },

  connect(address) {
    const socket = net.connect({ ...socketAddress(address), ...DIALLING });
    return new SocketStream(socket, `${address.host}:${address.port}`, "connect");
  },
};
