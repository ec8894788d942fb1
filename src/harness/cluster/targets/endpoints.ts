/** The target `endpoints=...`: an external cluster, which faultline connects to and does not launch. */

import type { ExternalTarget } from "../../model/plan.ts";
import { TargetError, type TargetKind } from "./target.ts";

const PREFIX = "endpoints=";
const ENDPOINT = /^(?:(https?):\/\/)?([A-Za-z0-9._-]+|\[[0-9A-Fa-f:.]+\])(?::(\d{1,5}))?\/?$/;
const DEFAULT_PORT = "2379";
const PORT_MAX = 65_535;
const ENDPOINTS_MAX = 7;

export const ENDPOINTS: TargetKind<ExternalTarget> = {
  name: "endpoints",
  description: "An external cluster, by the client address of each member: load and checks, but no faults.",
  forms: [`${PREFIX}HOST:PORT,...`],
  parse: (text) => parseEndpoints(text, "http"),
  format: ({ endpoints }) => `${PREFIX}${endpoints.join(",")}`,
  resolve() {
    throw new TargetError("an external cluster cannot be launched");
  },
};

/**
 * Parses "endpoints=A,B,C", with addresses as etcdctl takes them. Returns null if one is invalid or repeated, or if the
 * schemes differ.
 */
export function parseEndpoints(text: string, defaultScheme: "http" | "https"): ExternalTarget | null {
  if (!text.startsWith(PREFIX)) return null;
  const addresses = text.slice(PREFIX.length).split(",");
  const endpoints = addresses.map((address) => normalized(address, defaultScheme));
  const schemes = new Set(endpoints.map((endpoint) => endpoint?.split(":", 1)[0]));
  if (endpoints.length > ENDPOINTS_MAX || new Set(endpoints).size < endpoints.length || schemes.size > 1) return null;
  return endpoints.includes(null) ? null : { kind: "endpoints", endpoints: endpoints as string[] };
}

function normalized(text: string, defaultScheme: string): string | null {
  const match = ENDPOINT.exec(text);
  if (match === null) return null;
  const [, scheme = defaultScheme, host, port = DEFAULT_PORT] = match;
  if (Number(port) < 1 || Number(port) > PORT_MAX) return null;
  return `${scheme}://${(host as string).toLowerCase()}:${Number(port)}`;
}
