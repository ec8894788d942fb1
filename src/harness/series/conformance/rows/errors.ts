/** The errors of etcd that several groups of rows expect. */
import { StatusCode } from "../../../../grpc/status.ts";
import { EtcdError } from "../exchange.ts";

export function etcdError(code: keyof typeof StatusCode, text: string): EtcdError {
  return new EtcdError(StatusCode[code], `etcdserver: ${text}`);
}

export const COMPACTED: EtcdError = etcdError("OUT_OF_RANGE", "mvcc: required revision has been compacted");
export const FUTURE_REVISION: EtcdError = etcdError("OUT_OF_RANGE", "mvcc: required revision is a future revision");
export const NO_KEY: EtcdError = etcdError("INVALID_ARGUMENT", "key is not provided");
export const KEY_NOT_FOUND: EtcdError = etcdError("INVALID_ARGUMENT", "key not found");
export const LEASE_NOT_FOUND: EtcdError = etcdError("NOT_FOUND", "requested lease not found");

/** A revision that no store reaches. */
export const FAR_FUTURE: number = 2 ** 52;
