/** An in-memory network for tests that must not open sockets. */

import type { ByteStream, StreamAddress, StreamListener, StreamNetwork } from "../../src/env/streams.ts";
import { MemoryStream } from "./memory-stream.ts";

/** A StreamNetwork within one process. `connect` finds its listener by port and ignores the host. */
export class MemoryNetwork implements StreamNetwork {
  readonly #listeners = new Map<number, (stream: ByteStream) => void>();
  #nextPort = 1;
  /** The number of `connect` calls so far. */
  dials = 0;

  listen(address: StreamAddress, accept: (stream: ByteStream) => void): Promise<StreamListener> {
    const port = address.port === 0 ? this.#nextPort++ : address.port;
    this.#listeners.set(port, accept);
    const close = (): Promise<void> => {
      this.#listeners.delete(port);
      return Promise.resolve();
    };
    return Promise.resolve({ address: { host: address.host, port }, close });
  }

  connect(address: StreamAddress): ByteStream {
    this.dials++;
    const [client, server] = MemoryStream.pair();
    const accept = this.#listeners.get(address.port);
    if (accept === undefined) setImmediate(() => client.break(new Error("connection refused")));
    else accept(server);
    return client;
  }
}
