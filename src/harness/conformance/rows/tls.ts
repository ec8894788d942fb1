/** The rows for client certificates: whom the listeners refuse, and whom a certificate logs in. */
import { type Issued, issue } from "../../../env/node/pki.ts";
import type { TlsSecrets } from "../../../env/node/streams-tls.ts";
import { GrpcError } from "../../../grpc/status.ts";
import { KV } from "../../../proto/gen/rpc.ts";
import { REVOKED_SERIAL } from "../../cluster/keys.ts";
import { plural } from "../../model/format.ts";
import type { SecurityFeature } from "../../model/security.ts";
import { type Admission, GRPC, HTTP, type Protocol } from "../admission.ts";
import { errorText, exchangeOf } from "../exchange.ts";
import type { Probe, SecuredCluster } from "../probe.ts";
import { create, updateTxn } from "../requests.ts";
import { type Exchange, RowEnded } from "../result.ts";
import { type Row, type RowTraits, row } from "../row.ts";
import { channelTo, requestOf, type SendOptions } from "../store.ts";
import { enableAuth } from "./auth.ts";
import { DENIED, NO_USER } from "./errors.ts";

const DAY_MS = 24 * 3_600_000;
/** The versions of TLS verify a client at different points of the handshake. */
const TRANSPORTS = ["TLSv1.3", "TLSv1.2", "plaintext"] as const;

/** The certificates of some callers, each under the words that follow "a caller with". */
type Callers = Readonly<Record<string, TlsSecrets>>;

interface Listener {
  readonly endpoint: string;
  readonly name: "client" | "HTTP";
  readonly protocol: Protocol;
  /** Whether the listener must serve this protocol to a valid caller. */
  readonly isRequired: boolean;
}

interface Route extends Listener {
  readonly transport: (typeof TRANSPORTS)[number];
}

const NO_CERTIFICATE: Callers = { "no certificate": {} };

function foreignCallers({ keys: { authority } }: SecuredCluster): Callers {
  const other = issue("another authority");
  const chainedTo = (by: Issued): TlsSecrets => {
    const { cert, key } = issue("", { by });
    return { cert: cert + by.cert, key };
  };
  return {
    "a self-signed certificate": issue(""),
    "another authority's certificate": chainedTo(other),
    "a certificate with a forged signature": issue("", { by: { ...authority, privateKey: other.privateKey } }),
    "a certificate that a client has signed": chainedTo(issue("client", { by: authority })),
  };
}

function expiredCallers({ keys: { authority: by } }: SecuredCluster): Callers {
  return {
    "an expired certificate": issue("", { by, expiresMs: Date.now() - DAY_MS }),
    "a certificate that is not valid yet": issue("", { by, startsMs: Date.now() + DAY_MS }),
  };
}

function revokedCallers({ keys }: SecuredCluster): Callers {
  return { "a revoked certificate": issue("", { by: keys.authority, serial: REVOKED_SERIAL }) };
}

/** gRPC comes last, so that its known bug cannot hide an HTTP listener that admits everyone. */
function listenersOf({ endpoints, httpEndpoints }: SecuredCluster): readonly Listener[] {
  return [
    ...httpEndpoints.map((endpoint): Listener => ({ endpoint, name: "HTTP", protocol: HTTP, isRequired: true })),
    ...endpoints.map((endpoint): Listener => ({ endpoint, name: "client", protocol: HTTP, isRequired: false })),
    ...endpoints.map((endpoint): Listener => ({ endpoint, name: "client", protocol: GRPC, isRequired: true })),
  ];
}

function attempt(t: Probe, { endpoint, protocol, transport }: Route, caller: TlsSecrets): Promise<Admission> {
  t.throwIfStopped();
  const { timeoutMs } = t.store;
  if (transport === "plaintext") return protocol.attempt(endpoint.replace("https:", "http:"), {}, timeoutMs);
  const tls = { ...caller, ca: t.secured.keys.authority.cert, minVersion: transport, maxVersion: transport };
  return protocol.attempt(endpoint, tls, timeoutMs);
}

function notServed({ protocol, name }: Listener, text: string): RowEnded {
  const detail = `${protocol.method}: the ${name} listener did not serve a valid certificate (${text})`;
  return new RowEnded("no-response", detail);
}

/** The routes on which the listener admits a valid caller. A store need not speak both versions of TLS. */
async function servedRoutes(t: Probe, listener: Listener, valid: TlsSecrets): Promise<readonly Route[]> {
  const served: Route[] = [];
  for (const transport of TRANSPORTS.filter((one) => one !== "plaintext")) {
    const { outcome, text } = await attempt(t, { ...listener, transport }, valid);
    if (outcome === "unknown") throw notServed(listener, text);
    if (outcome === "admitted") served.push({ ...listener, transport });
  }
  if (listener.isRequired && served.length === 0) throw notServed(listener, "it was refused");
  return served;
}

async function expectRefusal(t: Probe, route: Route, caller: string, secrets: TlsSecrets): Promise<void> {
  const { endpoint, name, transport, protocol } = route;
  const { method } = protocol;
  const { outcome, text } = await attempt(t, route, secrets);
  const request = { endpoint, transport, with: caller };
  const exchange: Exchange = { method, request, expected: "refused", actual: `${outcome}: ${text}` };
  if (outcome === "refused") return t.record(() => exchange);
  const whom = `a caller with ${caller} over ${transport}`;
  if (outcome === "unknown")
    throw new RowEnded("no-response", `${method}: the ${name} listener did not refuse ${whom} (${text})`, exchange);
  const difference = { method, kind: "admitted" } as const;
  throw new RowEnded("wrong", `${method}: the ${name} listener admitted ${whom}`, exchange, difference);
}

/**
 * Every listener must refuse every caller. A broken listener also ends connections, so a refusal counts only between
 * two admissions of a valid certificate.
 */
async function expectRefusals(t: Probe, callers: Callers): Promise<void> {
  const valid = issue("", { by: t.secured.keys.authority });
  let refusals = 0;
  for (const listener of listenersOf(t.secured))
    for (const served of await servedRoutes(t, listener, valid))
      for (const [caller, secrets] of Object.entries(callers)) {
        await expectRefusal(t, served, caller, secrets);
        if (secrets.cert === undefined) await expectRefusal(t, { ...served, transport: "plaintext" }, caller, secrets);
        const { outcome, text } = await attempt(t, served, valid);
        if (outcome !== "admitted") throw notServed(listener, text);
        refusals++;
      }
  t.detail = `${plural(refusals, "refusal")}, with a valid certificate served before and after`;
}

async function logInByCommonName(t: Probe): Promise<void> {
  const { keys, endpoints } = t.secured;
  const named = (commonName: string): SendOptions => {
    const { cert, key } = issue(commonName, { by: keys.authority });
    const channel = channelTo(endpoints[0] as string, { cert, key, ca: keys.authority.cert });
    t.defer(() => channel.close());
    return { channel };
  };
  const a = await create(t, "a");
  const reader = named((await t.given(enableAuth(t))).reader);
  const read = { key: a.key };
  const response = await t.attempt(KV.Range, read, reader);
  if (response instanceof GrpcError && [NO_USER, DENIED].some((error) => error.matches(response))) {
    const exchange = exchangeOf({ method: KV.Range, request: requestOf(KV.Range, read), expected: null }, response);
    throw new RowEnded("unsupported", `KV.Range: ${errorText(response)}`, exchange);
  }
  t.check(KV.Range, read, { kvs: [a] }, response);
  await t.rejects(KV.Txn, updateTxn(a.key, a.modRevision, "2"), DENIED, reader);
  await t.rejects(KV.Range, read, DENIED, named("stranger"));
  const nameless = await t.attempt(KV.Range, read, named(""));
  t.check(KV.Range, read, NO_USER.matches(nameless) ? NO_USER : DENIED, nameless);
}

/** The rows for one layout of listeners. `where` begins their titles. */
function refusalRows(
  prefix: string,
  where: string,
  security: readonly SecurityFeature[],
  ifRevoked: RowTraits = {},
): readonly Row[] {
  const title = (whom: string): string => `${where} a caller ${whom}`;
  return [
    row(`${prefix}no-certificate`, title("without a certificate"), { security }, (t) =>
      expectRefusals(t, NO_CERTIFICATE),
    ),
    row(`${prefix}foreign`, title("whose certificate the authority has not signed"), { security }, (t) =>
      expectRefusals(t, foreignCallers(t.secured)),
    ),
    row(`${prefix}expired`, title("whose certificate has expired or is not valid yet"), { security }, (t) =>
      expectRefusals(t, expiredCallers(t.secured)),
    ),
    row(
      `${prefix}revoked`,
      title("whose certificate is revoked"),
      { ...ifRevoked, security: [...security, "revocationList"] },
      (t) => expectRefusals(t, revokedCallers(t.secured)),
    ),
  ];
}

const MUTUAL_TLS: readonly SecurityFeature[] = ["tls", "mutualTls"];

export const TLS_ROWS: readonly Row[] = [
  ...refusalRows("tls.", "The client listener refuses", MUTUAL_TLS),
  ...refusalRows("tls.split-", "Separate gRPC and HTTP listeners refuse", [...MUTUAL_TLS, "httpListener"], {
    bug: "GHSA-3wh4-j44w-pg92",
    symptom: ({ kind, method }) => kind === "admitted" && method === GRPC.method,
  }),
  row(
    "tls.common-name",
    "A certificate's common name logs in as that user",
    { security: MUTUAL_TLS, logsIn: true },
    logInByCommonName,
  ),
];
