/** Turns the method and parameters of a `/v2/keys` request into a read, a wait or a write, with etcd's errors. */
import { parseBoolean } from "../../../base/boolean.ts";
import { V2Action } from "../../../proto/gen/v2pb.ts";
import { TTL_MAX_SECONDS } from "../../lease/leases.ts";
import { DEPTH_MAX, depthOf, inOrderKey, KEY_MAX_BYTES, type V2Error, v2Error } from "../model.ts";
import type { V2Write } from "../service.ts";
import type { Form } from "./form.ts";

export type KeyRequest =
  | { readonly kind: "read"; readonly recursive: boolean; readonly sorted: boolean; readonly quorum: boolean }
  | { readonly kind: "wait"; readonly recursive: boolean; readonly stream: boolean; readonly fromIndex: number }
  | { readonly kind: "write"; readonly write: V2Write; readonly noValueOnSuccess: boolean };

const UINT64_MAX = 2n ** 64n - 1n;

export function parseKeyRequest(method: string, key: string, form: Form): KeyRequest | V2Error {
  const error = validateForm(method, form) ?? validateKey(method === "POST" ? inOrderKey(key, 0) : key);
  if (error !== null) return error;
  const recursive = isSet(form, "recursive");
  if (method !== "GET" && method !== "HEAD")
    return { kind: "write", write: writeOf(method, key, form), noValueOnSuccess: isSet(form, "noValueOnSuccess") };
  const quorum = isSet(form, "quorum");
  // As in etcd, `quorum` overrides `wait`.
  if (quorum || !isSet(form, "wait")) return { kind: "read", recursive, sorted: isSet(form, "sorted"), quorum };
  return { kind: "wait", recursive, stream: isSet(form, "stream"), fromIndex: Number(form.get("waitIndex") ?? 0) };
}

function writeOf(method: string, key: string, form: Form): V2Write {
  const bytes = (name: string): Uint8Array => Buffer.from(form.get(name) ?? "", "latin1");
  const [prevValue, prevIndex] = [bytes("prevValue"), BigInt(form.get("prevIndex") ?? 0)];
  const compares = prevValue.length > 0 || prevIndex > 0n;
  const common = { key: Buffer.from(key, "latin1"), dir: isSet(form, "dir"), prevValue, prevIndex };
  if (method === "DELETE") {
    const action = compares ? V2Action.COMPARE_AND_DELETE : V2Action.DELETE;
    return { ...common, action, recursive: isSet(form, "recursive") };
  }
  const ttl = form.get("ttl") ?? "";
  const put = { ...common, value: bytes("value"), ttlSeconds: ttl === "" ? null : Number(ttl) };
  if (method === "POST") return { ...put, action: V2Action.CREATE, inOrder: true };
  const mustExist = isSet(form, "prevExist");
  if (form.has("prevExist") && !mustExist) return { ...put, action: V2Action.CREATE };
  const action = compares ? V2Action.COMPARE_AND_SWAP : mustExist ? V2Action.UPDATE : V2Action.SET;
  return { ...put, action, refresh: isSet(form, "refresh") };
}

/** Checks all parameters, whether or not the method uses them, in etcd's order. */
function validateForm(method: string, form: Form): V2Error | null {
  const invalid = (error: V2Error["error"], name: string): V2Error => v2Error(error, `invalid value for "${name}"`);
  const isBadFlag = (name: string): boolean => parseBoolean(form.get(name) ?? "false") === null;
  const index = ["prevIndex", "waitIndex"].find((name) => !isUint64(form.get(name) ?? "0"));
  if (index !== undefined) return invalid("invalidIndex", index);
  const flag = ["recursive", "sorted", "wait", "dir", "quorum", "stream"].find(isBadFlag);
  if (flag !== undefined) return invalid("invalidField", flag);
  if (isSet(form, "wait") && method !== "GET")
    return v2Error("invalidField", '"wait" can only be used with GET requests');
  if (form.get("prevValue") === "") return v2Error("emptyPrevValue", '"prevValue" cannot be empty');
  if (isBadFlag("noValueOnSuccess")) return invalid("invalidField", "noValueOnSuccess");
  const ttl = form.get("ttl") ?? "";
  if (ttl !== "" && !isUint64(ttl)) return invalid("invalidTtl", "ttl");
  if (Number(ttl) > TTL_MAX_SECONDS) return v2Error("invalidTtl", `"ttl" must be at most ${TTL_MAX_SECONDS}`);
  const unquoted = ["prevExist", "refresh"].find(isBadFlag);
  if (unquoted !== undefined) return v2Error("invalidField", `invalid value for ${unquoted}`);
  if (!isSet(form, "refresh")) return null;
  if ((form.get("value") ?? "") !== "") return v2Error("refreshWithValue", "A value was provided on a refresh");
  return ttl === "" ? v2Error("refreshWithoutTtl", "No TTL value set") : null;
}

function validateKey(key: string): V2Error | null {
  if (key.length > KEY_MAX_BYTES) return v2Error("invalidField", `the key is longer than ${KEY_MAX_BYTES} bytes`);
  return depthOf(key) > DEPTH_MAX ? v2Error("invalidField", `the key is more than ${DEPTH_MAX} levels deep`) : null;
}

function isSet(form: Form, name: string): boolean {
  return parseBoolean(form.get(name) ?? "false") === true;
}

function isUint64(text: string): boolean {
  return /^\d{1,100}$/.test(text) && BigInt(text) <= UINT64_MAX;
}
