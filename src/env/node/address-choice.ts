/**
 * Applies an `AddressChoice` to a Node socket. Node still does the dialling, so it goes on to the next address at once
 * if one refuses, and TLS still verifies the name.
 */
import dns from "node:dns";
import type { LookupFunction, Socket } from "node:net";
import type { AddressChoice } from "../streams.ts";

/** The option of `connect` that resolves a name into the chosen order. */
export function lookupFor(choice: AddressChoice | undefined): { readonly lookup?: LookupFunction } {
  if (choice === undefined) return {};
  const lookup: LookupFunction = (name, options, done) =>
    dns.lookup(name, { ...options, all: true }, (error, found) => {
      if (error !== null) return done(error, []);
      const ips = choice.order(found.map(({ address }) => address));
      const ordered = found.toSorted((one, other) => ips.indexOf(one.address) - ips.indexOf(other.address));
      // Node asks for a single address if the process has turned off `autoSelectFamily`.
      if (options.all) done(null, ordered);
      else done(null, ordered[0]?.address ?? "", ordered[0]?.family);
    });
  return { lookup };
}

/** Call it in the turn in which the socket was dialled. */
export function reportAttempts(socket: Socket, choice: AddressChoice | undefined): void {
  if (choice !== undefined) socket.on("connectionAttempt", (ip: string) => choice.attempted(ip));
}
