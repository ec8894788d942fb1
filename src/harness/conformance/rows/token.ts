/** The rows for JSON Web Tokens. Each changes one thing in a token that the store accepts. */
import { createHmac, generateKeyPairSync, type KeyLike, sign } from "node:crypto";
import { assert } from "../../../base/assert.ts";
import { GrpcError } from "../../../grpc/status.ts";
import { KV, Watch } from "../../../proto/gen/rpc.ts";
import type { ClusterKeys } from "../../cluster/keys.ts";
import type { EtcdError } from "../exchange.ts";
import type { Probe } from "../probe.ts";
import { createTxn } from "../requests.ts";
import { RowEnded } from "../result.ts";
import { type Row, type RowTraits, row } from "../row.ts";
import { Stream } from "../stream.ts";
import { createRequest, watch } from "../watcher.ts";
import { enableAuth } from "./auth.ts";
import { DENIED, etcdError, NO_USER } from "./errors.ts";

type Claims = Readonly<Record<string, unknown>>;
/** Tokens, each under the words that describe it. */
type Tokens = Readonly<Record<string, string>>;

const INVALID = etcdError("invalid auth token");
/** A store that reads a missing claim as an empty one refuses the request with one of the other errors. */
const REFUSALS: readonly EtcdError[] = [INVALID, NO_USER, DENIED, etcdError("revision of auth store is old")];
const HOUR_SECONDS = 3600;
const SHORT_LIFE_SECONDS = 2;

/** Go etcd panics as it reads a missing claim, or from 3.4.25 on as it logs that. */
const CLAIM_PANICS: readonly string[] = ["interface conversion", "nil pointer dereference in zap.(*Logger)"];

const JWT: RowTraits = { security: ["jwt"], logsIn: true };
const MISSING_CLAIM: RowTraits = {
  ...JWT,
  bug: "15676",
  symptom: (one) => one.kind === "exit" && CLAIM_PANICS.some((text) => one.reason.includes(text)),
};

/** Encodes a token (RFC 7519). A library would refuse to make some of these. */
function tokenOf(alg: string, claims: Claims, signatureOf: (content: Buffer) => Buffer): string {
  const parts = [{ alg, typ: "JWT" }, claims].map((part) => Buffer.from(JSON.stringify(part)).toString("base64url"));
  const content = parts.join(".");
  return `${content}.${signatureOf(Buffer.from(content)).toString("base64url")}`;
}

function keysOf({ secured: { keys } }: Probe): NonNullable<ClusterKeys["jwt"]> {
  assert(keys.jwt !== undefined, "the cluster was launched for JSON Web Tokens");
  return keys.jwt;
}

function signed(t: Probe, claims: Claims, key: KeyLike = keysOf(t).privateKey): string {
  return tokenOf("RS256", claims, (content) => sign("sha256", content, key));
}

function inSeconds(seconds: number): number {
  return Math.floor(Date.now() / 1000) + seconds;
}

/** Enables authentication, and resolves with the claims that the store gives root. */
async function rootClaims(t: Probe): Promise<Claims> {
  const { root } = await t.given(enableAuth(t));
  const [, payload = ""] = root.token.split(".");
  try {
    const claims: unknown = JSON.parse(Buffer.from(payload, "base64url").toString());
    if (typeof claims === "object") return { ...claims, exp: inSeconds(HOUR_SECONDS) };
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
  }
  throw new RowEnded("unsupported", "Auth.Authenticate: the token is not a JSON Web Token");
}

/** A store may authenticate reads, writes and watches in different places, as etcd does. */
async function expectRefusal(t: Probe, token: string): Promise<void> {
  const refusalLike = (actual: unknown): EtcdError => REFUSALS.find((one) => one.matches(actual)) ?? INVALID;
  const read = await t.attempt(KV.Range, t.all, { token });
  t.check(KV.Range, t.all, refusalLike(read), read);
  const txn = createTxn(t.key("a"), "1");
  const written = await t.attempt(KV.Txn, txn, { token });
  t.check(KV.Txn, txn, refusalLike(written), written);
  const stream = new Stream(t, Watch.Watch, createRequest(t.all), { token });
  stream.check({ canceled: true }, await stream.next());
}

/** Shows that the member lives, that it accepts what these rows sign, and that no refused write was applied. */
async function expectAcceptance(t: Probe, claims: Claims): Promise<void> {
  const token = signed(t, claims);
  await t.call(KV.Range, t.all, { kvs: [] }, { token });
  await watch(t, t.all, { token });
}

async function expectRefusals(t: Probe, valid: Claims, tokens: Tokens): Promise<void> {
  await t.given(expectAcceptance(t, valid));
  for (const [description, token] of Object.entries(tokens)) {
    await expectRefusal(t, token).catch((error: unknown) => {
      if (error instanceof RowEnded) error.message = `with ${description}, ${error.message}`;
      throw error;
    });
    await expectAcceptance(t, valid);
  }
}

async function refuseForged(t: Probe): Promise<void> {
  const claims = await rootClaims(t);
  const { privateKey: otherKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
  const [, , signature = ""] = signed(t, claims).split(".");
  const prolonged = { ...claims, exp: inSeconds(2 * HOUR_SECONDS) };
  await expectRefusals(t, claims, {
    "a token that another key has signed": signed(t, claims, otherKey),
    "a token that was changed after signing": tokenOf("RS256", prolonged, () => Buffer.from(signature, "base64url")),
    "an unsigned token": tokenOf("none", claims, () => Buffer.alloc(0)),
    "a token whose HMAC secret is the public key": tokenOf("HS256", claims, (content) =>
      createHmac("sha256", keysOf(t).publicKey).update(content).digest(),
    ),
  });
}

async function refuseExpired(t: Probe): Promise<void> {
  const claims = await rootClaims(t);
  await expectRefusals(t, claims, { "an expired token": signed(t, { ...claims, exp: inSeconds(-HOUR_SECONDS) }) });
  // A store that caches verified tokens must still look at their expiry. Old releases accept one for a second longer.
  const token = signed(t, { ...claims, exp: inSeconds(SHORT_LIFE_SECONDS) });
  await t.poll(
    () => t.attempt(KV.Range, t.all, { token }),
    (result) => result instanceof GrpcError,
    (SHORT_LIFE_SECONDS + 1) * 1000,
  );
  await expectRefusals(t, claims, { "a token that expired while in use": token });
}

async function refuseWithout(t: Probe, claim: "username" | "revision"): Promise<void> {
  const claims = await rootClaims(t);
  await expectRefusals(t, claims, {
    [`a token that has no ${claim}`]: signed(t, { ...claims, [claim]: undefined }),
    [`a token whose ${claim} is a list`]: signed(t, { ...claims, [claim]: [claims[claim]] }),
  });
}

export const TOKEN_ROWS: readonly Row[] = [
  row("token.forged", "A JSON Web Token that the store's key has not signed is refused", JWT, refuseForged),
  row("token.expired", "A token is refused once it has expired", { ...JWT, slow: true }, refuseExpired),
  row("token.no-user", "A token without a user name is refused, and the member lives", MISSING_CLAIM, (t) =>
    refuseWithout(t, "username"),
  ),
  row("token.no-revision", "A token without a revision is refused, and the member lives", MISSING_CLAIM, (t) =>
    refuseWithout(t, "revision"),
  ),
];
