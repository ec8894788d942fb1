/** A connection whose unary calls go through the member's JSON gateway. */
import type { Calls } from "../../client/login.ts";
import type { TlsOptions } from "../../env/node/streams-tls.ts";
import { gatewayPathOf } from "../../proto/gateway-paths.ts";
import { GatewayChannel } from "./gateway-channel.ts";
import type { LoadMember } from "./kind.ts";

/** Streams stay on `connection`, because one through the gateway takes a single request. Closing closes both. */
export function throughGateway(connection: Calls, { address, scheme = "http" }: LoadMember, tls: TlsOptions): Calls {
  const host = address.host.includes(":") ? `[${address.host}]` : address.host;
  const gateway = new GatewayChannel(`${scheme}://${host}:${address.port}`, tls);
  return {
    unary: (method, request, options, done) =>
      (gatewayPathOf(method) === null ? connection : gateway).unary(method, request, options, done),
    stream: (method, options, handler) => connection.stream(method, options, handler),
    close() {
      gateway.close();
      connection.close();
    },
  };
}
