/** Makes Node's HTTP clients dial as our own streams do. */
import type { Agent, ClientRequest, ClientRequestArgs } from "node:http";
import { connect, isIP, type Socket } from "node:net";
import { AddressRace } from "./address-race.ts";

type SocketOptions = ClientRequestArgs & { readonly socket?: Socket };
type SocketCallback = (error: Error | null, socket?: Socket) => void;

/** Node does not document these members, but the agents of its proxy packages rely on them too. */
interface AgentInternals {
  readonly protocol: string;
  /** Calls `createConnection`, which does not learn of the request. */
  createSocket(request: ClientRequest, options: SocketOptions, done: SocketCallback): void;
}

/** Changes the agent so that the addresses of a name race for each new connection, and returns it. */
export function withAddressRace(agent: Agent): Agent {
  const internals = agent as Agent & AgentInternals;
  const createSocket = internals.createSocket.bind(agent);
  const createConnection = agent.createConnection.bind(agent);
  const destroy = agent.destroy.bind(agent);
  const waiting = new Set<ClientRequest>();
  internals.createSocket = (request, options, done) => {
    if (options.socketPath || isIP(options.host ?? "") !== 0 || request.destroyed)
      return createSocket(request, options, done);
    waiting.add(request);
    raceFor(request, options, (error, socket) => {
      waiting.delete(request);
      if (socket === undefined) return done(error);
      try {
        createSocket(request, { ...options, socket }, done);
      } catch (thrown) {
        // Node throws for a bad TLS option, and the caller of the request has already returned.
        socket.destroy();
        done(thrown as Error);
      }
    });
  };
  agent.createConnection = (options: SocketOptions, done) => {
    if (options.socket === undefined) return createConnection(options, done);
    if (internals.protocol !== "https:") return options.socket;
    delayingTls(options.socket);
    return createConnection(options, done);
  };
  agent.destroy = () => {
    for (const request of waiting) request.destroy();
    destroy();
  };
  return agent;
}

/** Calls `done` once, with the winner or an error. */
function raceFor(request: ClientRequest, { host, port }: ClientRequestArgs, done: SocketCallback): void {
  const { destroy } = request;
  const end: SocketCallback = (error, socket) => {
    race.cancel();
    request.destroy = destroy;
    done(error, socket);
  };
  const race = new AddressRace(host ?? "", {
    open: (ip) => connect({ host: ip, port: Number(port), noDelay: true }),
    won: (socket) => end(null, socket),
    lost: end,
  });
  // A request without a socket emits nothing when it is destroyed or aborted, and would leave the attempts open.
  request.destroy = (error) => {
    end(error ?? Object.assign(new Error("socket hang up"), { code: "ECONNRESET" }));
    return request.destroy(error);
  };
}

/**
 * Prepares a connected socket for the TLS of a request, and returns it. Node refuses a socket with unread
 * data, and a quick server responds to the handshake before the request has taken its socket. TLS waits for a socket
 * that is still connecting, so this one poses as such until then.
 */
function delayingTls(socket: Socket): Socket {
  Object.assign(socket, { connecting: true });
  // The request takes its socket in a later tick, but within this turn of the event loop.
  setImmediate(() => {
    Object.assign(socket, { connecting: false });
    if (!socket.destroyed) socket.emit("connect");
  });
  return socket;
}
