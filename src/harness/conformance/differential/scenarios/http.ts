/** The scenarios for HTTP: the probes, the JSON gateway and the v2 API. */
import type { Prng } from "../../../../base/prng.ts";
import { Health, Maintenance } from "../../../../proto/gen/rpc.ts";
import { call, get, isCallOf, post, restart, type Step } from "../step.ts";
import { ENABLE_AUTH, userCalls } from "./auth.ts";
import { LIST_STATE, randomSteps } from "./keys.ts";

/** It is only ever the value of a header. */
export const ALLOWED_ORIGIN = "http://allowed.example:8080";

export const PROBES: readonly Step[] = [
  ...["", "?serializable=true", "?exclude=NOSPACE", "?exclude=CORRUPT"].map((query) => get(`/health${query}`)),
  ...["", "?verbose", "/serializable_read"].flatMap((rest) => [get(`/livez${rest}`), get(`/readyz${rest}`)]),
  ...["?verbose&exclude=data_corruption", "/data_corruption", "/linearizable_read?verbose"].map((rest) =>
    get(`/readyz${rest}`),
  ),
  call(Health.Check, {}),
  call(Health.Check, { service: "unknown" }),
  call(Health.Watch, {}),
];

/** Bodies of a range request in the other spellings that JSON allows, and invalid ones. */
const RANGE_BODIES = [
  '{"key":"AA==","rangeEnd":"AA","limit":2,"sortOrder":2,"keysOnly":true}',
  '{"key":"YQ==","range_end":"_w==","limit":"1","sort_target":"MOD","revision":null,"unknown":[{}]}',
  '{"key":"!"}',
  '{"key":"YQ==","limit":1.5}',
  '{"key":1}',
  "{",
  "[]",
  "",
];

export function gatewaySteps(prng: Prng): readonly Step[] {
  const asJson = (steps: readonly Step[]): readonly Step[] =>
    steps.flatMap((step) => {
      if (step.kind !== "call" || step.method.responseStream || isCallOf(step, Maintenance.Hash)) return [];
      return step.extra === undefined && !step.isUndone ? { ...step, isGateway: true as const } : [];
    });
  const verbs = ["/version", "/health", "/readyz", "/v3/kv/range"].flatMap((path) =>
    ["GET", "PUT", "OPTIONS"].flatMap((verb) =>
      [ALLOWED_ORIGIN, "http://other.example"].map(
        (origin): Step => ({ kind: "http", verb, path, headers: { origin } }),
      ),
    ),
  );
  return [
    [asJson(randomSteps(prng, 4)), asJson(LIST_STATE), verbs],
    RANGE_BODIES.map((body) => post("/v3/kv/range", body)),
    [post("/v3beta/kv/range", '{"key":"YQ=="}'), post("/v3/lease/keepalive", '{"ID":7}')],
    ["timetolive", "leases", "revoke"].map((name) => post(`/v3/kv/lease/${name}`, '{"ID":"7"}')),
    [asJson(ENABLE_AUTH), asJson(userCalls(prng, 150))],
  ].flat(2);
}

const V2_KEYS = [
  "/a",
  "/a",
  "/b",
  "/d",
  "/d/",
  "/d/x",
  "/d/y",
  "/d/e/z",
  "/_hidden",
  "/d/_h",
  "/a/below",
  "/%C3%A9%20",
  "/",
];
const FLAG = ["true", "true", "false"];
const V2_VALUES = ["x", "y", "", "%22%3C%0A+%C3%A9"];
const V2_CONDITIONS = { prevValue: V2_VALUES, prevIndex: ["0", "5", "12"], dir: FLAG };
const V2_PARAMETERS: Readonly<Record<string, Readonly<Record<string, readonly string[]>>>> = {
  GET: { recursive: FLAG, sorted: FLAG, quorum: FLAG },
  HEAD: {},
  PUT: { ...V2_CONDITIONS, ttl: ["600", "9000", ""], prevExist: FLAG, refresh: FLAG, noValueOnSuccess: FLAG },
  POST: { ttl: ["600"], dir: FLAG },
  DELETE: { ...V2_CONDITIONS, recursive: FLAG },
};

export function v2Steps(prng: Prng): readonly Step[] {
  const request = (): Step => {
    const verb = prng.pick([
      "GET",
      "GET",
      "GET",
      "HEAD",
      "PUT",
      "PUT",
      "PUT",
      "PUT",
      "PUT",
      "PUT",
      "POST",
      "DELETE",
      "DELETE",
    ]);
    const parameters = Object.entries(V2_PARAMETERS[verb] ?? {})
      .filter(() => prng.below(verb === "PUT" ? 5 : 3) === 0)
      .map(([name, values]) => `${name}=${prng.below(25) === 0 ? "invalid" : prng.pick(values)}`);
    const path = `/v2/keys${prng.pick(V2_KEYS)}?${parameters.join("&")}`;
    if (verb !== "PUT" && verb !== "POST") return { kind: "http", verb, path };
    const headers = { "content-type": "application/x-www-form-urlencoded" };
    return { kind: "http", verb, path, headers, body: `value=${prng.pick(V2_VALUES)}` };
  };
  // Otherwise every key would soon be a directory, and refuse most requests.
  const clear = ["a", "b", "d"].map(
    (key): Step => ({ kind: "http", verb: "DELETE", path: `/v2/keys/${key}?recursive=true` }),
  );
  const some = (length: number): readonly Step[] =>
    Array.from({ length }, (_, i) => (i % 50 === 10 ? clear : request())).flat();
  const list = get("/v2/keys/?recursive=true&sorted=true");
  const waits = [1, 10, 20, 30].map((index) => get(`/v2/keys/?wait=true&recursive=true&waitIndex=${index}`));
  const others = ["members", "members/leader", "machines", "stats/store", "stats/self", "stats/leader", "keys//a/../b"];
  const refused = ["PATCH", "POST", "DELETE", "PUT"].flatMap((verb) =>
    ["members", "members/7", "members/x", "stats/self"].map(
      (path): Step => ({ kind: "http", verb, path: `/v2/${path}` }),
    ),
  );
  const streamed = { ...get("/v2/keys/?wait=true&recursive=true&stream=true&waitIndex=10"), lines: 1 };
  const expiry: readonly Step[] = [
    { kind: "http", verb: "PUT", path: "/v2/keys/brief?dir=true&ttl=2" },
    { kind: "http", verb: "PUT", path: "/v2/keys/brief/below?value=x" },
    get("/v2/keys/brief/below?wait=true"),
  ];
  const invalidMembers = ["{", "{}", '{"peerURLs":[]}', '{"peerURLs":["no URL"]}'].map((body) => ({
    ...post("/v2/members", body),
    headers: { "content-type": "application/json" },
  }));
  return [
    [some(500), waits, streamed, invalidMembers, others.map((path) => get(`/v2/${path}`)), refused, list],
    [restart("SIGKILL", { "snapshot-count": 40 }), list, some(150), restart("SIGTERM"), list, some(50), expiry, list],
    { kind: "idle" } as const,
  ].flat(2);
}
