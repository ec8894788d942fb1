/**
 * A response in the form in which it is compared: JSON with the .proto names. A value that depends on the launch, the
 * time or the release number is replaced with what must hold of it, so that it still differs if it is lost.
 */
import { createHash } from "node:crypto";
import { isOmitted } from "../../../proto/json.ts";
import { type FieldInfo, type MessageCodec, nameOfValue, valueIn } from "../../../proto/wire.ts";
import type { Json } from "../result.ts";

/** A refusal has the field `error`. */
export type Reply = { readonly [field: string]: Json };

/** A step got no response, so the store's state is unknown from there on. */
export class NoResponse extends Error {
  override readonly name = "NoResponse";
}

interface ReplyContext {
  /** What to call the IDs and URLs of this launch. */
  readonly names: ReadonlyMap<string, string>;
  readonly elapsedSeconds: number;
}

const TEXT_MAX_CHARACTERS = 400;
/** A new leader extends leases by an election timeout, and remaining times are rounded. */
const TTL_SLACK_SECONDS = 2;
const COUNTERS = new Set([
  "raft_term",
  "raftTerm",
  "raftIndex",
  "raftAppliedIndex",
  "dbSize",
  "dbSizeInUse",
  "x-raft-index",
  "x-raft-term",
]);
const VERSIONS = new Set(["version", "targetVersion", "etcdserver", "etcdcluster"]);
const OPAQUE = new Set(["token", "expiration"]);
/** etcd determines its storage version some seconds after it has started. */
const UNSETTLED = new Set(["storageVersion", "storage"]);
const UNORDERED = new Set(["leases", "keys", "alarms", "members", "errors"]);
const ID_OR_URL = /https?:\/\/[\w.-]+:\d+|\b[\da-f]{10,20}\b/g;

export function isObject(value: Json | undefined): value is Reply {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

/** The whole message, without the fields that have their default value. Each byte becomes one character. */
export function replyOf(codec: object, message: unknown): Reply {
  const reply: Record<string, Json> = {};
  for (const field of (codec as MessageCodec<unknown>).fields()) {
    const value = valueIn(field, message);
    if (value !== undefined && !isOmitted(field, value)) reply[field.name] = jsonOf(field, value);
  }
  return reply;
}

function jsonOf(field: FieldInfo, value: unknown): Json {
  if (Array.isArray(value)) return value.map((item) => jsonOf(field, item));
  if (field.message !== undefined) return replyOf(field.message, value);
  if (field.values !== undefined) return nameOfValue(field.values, value) ?? Number(value);
  if (value instanceof Uint8Array) return Buffer.from(value.buffer, value.byteOffset, value.length).toString("latin1");
  return typeof value === "bigint" ? String(value) : (value as Json);
}

export function normalized(reply: Reply, context: ReplyContext): Reply {
  const result: Record<string, Json> = {};
  for (const [name, value] of Object.entries(reply))
    if (!UNSETTLED.has(name)) result[name] = normalizedField(name, value, context);
  const usedSeconds = Number(reply["grantedTTL"]) - Number(reply["TTL"]);
  if (usedSeconds >= -TTL_SLACK_SECONDS && usedSeconds <= context.elapsedSeconds + TTL_SLACK_SECONDS)
    result["TTL"] = "(what remains of the granted TTL)";
  return result;
}

function normalizedField(name: string, value: Json, context: ReplyContext): Json {
  if (Array.isArray(value)) {
    const items = value.map((item: Json) => normalizedField(name, item, context));
    return UNORDERED.has(name) ? sorted(items) : items;
  }
  if (isObject(value)) return normalized(value, context);
  if (COUNTERS.has(name) && Number(value) > 0) return `(a positive ${typeof value})`;
  // The remaining time of a v2 key.
  if (name === "ttl") return `(about ${Math.round(Number(value) / 600) * 10} minutes)`;
  if (typeof value !== "string" || value === "") return value;
  if (OPAQUE.has(name)) return "(not empty)";
  if (VERSIONS.has(name) && /^\d+\.\d+/.test(value)) return "(a version)";
  if (value.length > TEXT_MAX_CHARACTERS)
    return `${value.slice(0, 20)}… (${value.length} bytes, SHA-256 ${createHash("sha256").update(value).digest("hex").slice(0, 12)})`;
  if (name === "key" || name === "value") return value;
  // Go's protobuf library varies its spaces from build to build, to stop callers from relying on its texts.
  return value
    .replace(ID_OR_URL, (text) => context.names.get(text) ?? text)
    .replace(/[ \u00a0]+/g, " ")
    .replace(/ $/, "");
}

export function sorted(items: readonly Json[]): readonly Json[] {
  const keyed = items.map((item) => ({ item, text: JSON.stringify(item) }));
  return keyed.sort((a, b) => (a.text < b.text ? -1 : 1)).map(({ item }) => item);
}
