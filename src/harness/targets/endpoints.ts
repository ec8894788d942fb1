/** The target `endpoints=...`: an external cluster, which faultline connects to and does not launch. */

import type { ExternalTarget } from "../model/plan.ts";
import {
  DEFAULT_TRAITS,
  DEVIATIONS,
  PROFILES,
  type StoreTraits,
  traitsField,
  traitsOf,
} from "../model/store-traits.ts";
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
  whyInvalid(text) {
    const read = text.startsWith(PREFIX) ? readEndpoints(text, "http") : null;
    return typeof read === "string" ? read : null;
  },
  // Any word is a valid host name, so only a port, a scheme or an IP address counts.
  guess: (text) => (/:\d|^https?:|^localhost$|^\d+(\.\d+){3}/.test(text) ? `${PREFIX}${text}` : null),
  format: formatEndpoints,
  resolve() {
    throw new TargetError("an external cluster cannot be launched");
  },
};

/** The target as `--target` takes it. */
export function formatEndpoints(target: Omit<ExternalTarget, "kind">): string {
  const { profile, deviations } = traitsOf(target);
  const suffixes = [...(profile === DEFAULT_TRAITS.profile ? [] : [profile]), ...deviations];
  return [`${PREFIX}${target.endpoints.join(",")}`, ...suffixes].join("+");
}

/**
 * Parses "endpoints=A,B,C", with addresses as etcdctl takes them, and then "+PROFILE" and any "+DEVIATION". Returns
 * null if an address is invalid or repeated, if the schemes differ, or if a suffix is unknown.
 */
export function parseEndpoints(text: string, defaultScheme: "http" | "https"): ExternalTarget | null {
  const read = text.startsWith(PREFIX) ? readEndpoints(text, defaultScheme) : null;
  return typeof read === "string" ? null : read;
}

/** The target that a text with the prefix names, or why it is invalid. */
function readEndpoints(text: string, defaultScheme: string): ExternalTarget | string {
  const [list = "", ...suffixes] = text.slice(PREFIX.length).split("+");
  const traits = readSuffixes(suffixes);
  if (typeof traits === "string") return traits;
  const addresses = list.split(",");
  if (addresses.length > ENDPOINTS_MAX) return `at most ${ENDPOINTS_MAX} endpoints, not ${addresses.length}`;
  const endpoints = addresses.map((address) => normalizedEndpoint(address, defaultScheme));
  for (const [index, address] of addresses.entries()) {
    const reason = whyNotEndpoint(endpoints, index);
    if (reason !== null) return `endpoint "${address}": ${reason}`;
  }
  return { kind: "endpoints", endpoints: endpoints as string[], ...traitsField(traits) };
}

/** Why one of a cluster's endpoints, each from `normalizedEndpoint`, cannot be used. Null if it can. */
export function whyNotEndpoint(endpoints: readonly (string | null)[], index: number): string | null {
  const endpoint = endpoints[index] ?? null;
  if (endpoint === null) return "must be HOST:PORT, or an http or https URL without a path";
  if (endpoints.indexOf(endpoint) < index) return `${endpoint} is listed twice`;
  const isMixed = endpoints[0] !== null && endpoints[0]?.startsWith("https:") !== endpoint.startsWith("https:");
  return isMixed ? "the endpoints must be all http or all https" : null;
}

/** The traits that the names after the addresses declare, or why they are invalid. */
function readSuffixes(names: readonly string[]): StoreTraits | string {
  const known: readonly string[] = [...PROFILES, ...DEVIATIONS];
  const unknown = names.find((name) => !known.includes(name));
  if (unknown !== undefined)
    return `"+${unknown}" is neither a profile (${PROFILES.join(", ")}) nor a deviation (${DEVIATIONS.join(", ")})`;
  const [profile = DEFAULT_TRAITS.profile, other] = PROFILES.filter((name) => names.includes(name));
  if (other !== undefined) return `a store has one profile, not both ${profile} and ${other}`;
  return { profile, deviations: DEVIATIONS.filter((name) => names.includes(name)) };
}

/** An address as etcdctl takes it, as a URL with a port. Null if it is invalid. */
export function normalizedEndpoint(text: string, defaultScheme: string): string | null {
  const match = ENDPOINT.exec(text);
  if (match === null) return null;
  const [, scheme = defaultScheme, host, port = DEFAULT_PORT] = match;
  if (Number(port) < 1 || Number(port) > PORT_MAX) return null;
  return `${scheme}://${(host as string).toLowerCase()}:${Number(port)}`;
}
