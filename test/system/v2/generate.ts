/** Generates random `/v2/keys` requests, valid and invalid, on a key space small enough for them to collide. */
import type { Prng } from "../../../src/base/prng.ts";
import type { V2Request } from "./client.ts";

/** TTLs are multiples of this many seconds, so that a remaining TTL can be compared after rounding. */
export const TTL_UNIT = 1_000_000;

/**
 * No name is a prefix of another: when Go etcd replays the removal of /a from its history, it also wakes a wait on /ab.
 */
export const NAMES: readonly string[] = ["a", "b", "c", "_h", "%C3%A9+%22", "%FF"];
const VALUES = [
  "1",
  "2",
  "",
  "x+y%2B%3D",
  "%3C%26%3E%22%5C%0A%01%7F",
  "%E2%80%A8%F0%9F%98%80",
  "%E2%82%FF%ED%A0%80%C0%80",
];
const FLAGS = ["recursive", "sorted", "dir", "quorum", "stream", "noValueOnSuccess", "prevExist", "refresh"];
const ODD_NAMES = [...FLAGS, "prevIndex", "waitIndex", "prevValue", "ttl", "value", "consistent", "t%74l", "%", ""];
const ODD_VALUES = ["", "yes", "-1", "+1", "1.5", "TRUE", "f", "tRUE", "%zz", "%4", "a;b", "18446744073709551616"];
const ODD_PATHS = ["/", "//", "/.", "/..", "/./a", "/%2Fa", "/a/../b", "/a%2Fb", "/%"];

/** A key that was recently written, with its value (both escaped) and its modified index. */
export interface Written {
  readonly key: string;
  readonly value: string;
  readonly index: number;
}

export function randomKey(prng: Prng, recent: readonly Written[]): string {
  if (recent.length > 0 && prng.float() < 0.6) {
    const { key } = prng.pick(recent);
    return key.includes("/", 1) && prng.float() < 0.3 ? key.slice(0, key.lastIndexOf("/")) : key;
  }
  const depth = prng.pick([0, 1, 1, 1, 1, 2, 2, 2, 2, 2, 3, 3, 4]);
  return Array.from({ length: depth }, () => `/${prng.pick(NAMES.slice(0, prng.pick([2, NAMES.length])))}`).join("");
}

/** Prefers the `recent` keys and their state, so that updates and comparisons often succeed. */
export function randomRequest(prng: Prng, recent: readonly Written[]): V2Request {
  const method = prng.pick([
    "GET",
    "GET",
    "GET",
    "PUT",
    "PUT",
    "PUT",
    "PUT",
    "PUT",
    "POST",
    "DELETE",
    "DELETE",
    "HEAD",
  ]);
  const key = randomKey(prng, recent);
  const { value = "1", index = 1 } = recent.findLast((written) => written.key === key) ?? {};
  const pairs: string[] = [];
  const maybe = (probability: number, pair: string): void => {
    if (prng.float() < probability) pairs.push(pair);
  };
  const isRefresh = prng.float() < 0.15;
  maybe(isRefresh ? 0.05 : 0.8, `value=${prng.pick(VALUES)}`);
  maybe(isRefresh ? 0.95 : 0.2, `ttl=${TTL_UNIT * (1 + prng.below(9))}`);
  maybe(isRefresh ? 1 : 0.02, `refresh=${isRefresh}`);
  maybe(0.3, `prevExist=${prng.pick(["true", "true", "false"])}`);
  maybe(0.2, `prevValue=${prng.pick([value || "1", value || "2", prng.pick(VALUES)])}`);
  maybe(0.2, `prevIndex=${prng.pick([index, index, index, 0, 5, "18446744073709551615"])}`);
  for (const flag of ["recursive", "sorted", "dir"]) maybe(0.3, `${flag}=${prng.pick(["true", "true", "1", "false"])}`);
  for (const flag of ["quorum", "noValueOnSuccess"]) maybe(0.1, `${flag}=true`);
  for (let i = 0; i < 2; i++) maybe(0.05, `${prng.pick(ODD_NAMES)}=${prng.pick(ODD_VALUES)}`);
  maybe(0.01, prng.pick(ODD_NAMES));
  maybe(0.02, method === "GET" ? "wait=maybe" : "wait=true");
  const bodyShare = method === "PUT" || method === "POST" ? 0.6 : 0.05;
  const [body, query]: [string[], string[]] = [[], []];
  for (const pair of pairs) (prng.float() < bodyShare ? body : query).push(pair);
  // The same parameter in the body and in the query.
  if (prng.float() < 0.05) query.push("value=query");
  const path = `/v2/keys${key}${prng.float() < 0.05 ? prng.pick(ODD_PATHS) : ""}`;
  const type = prng.float() < 0.05 ? prng.pick(["application/json", "Application/X-WWW-Form-Urlencoded; a=b"]) : null;
  return { method, path: `${path}?${query.join("&")}`, body: body.join("&"), ...(type !== null && { type }) };
}
