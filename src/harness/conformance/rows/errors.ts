/** The errors of etcd that several groups of rows expect. */
import { EtcdError } from "../exchange.ts";

export function etcdError(text: string): EtcdError {
  return new EtcdError(`etcdserver: ${text}`);
}

export const COMPACTED: EtcdError = etcdError("mvcc: required revision has been compacted");
export const FUTURE_REVISION: EtcdError = etcdError("mvcc: required revision is a future revision");
export const DENIED: EtcdError = etcdError("permission denied");
export const NO_USER: EtcdError = etcdError("user name is empty");
export const NO_KEY: EtcdError = etcdError("key is not provided");
export const KEY_NOT_FOUND: EtcdError = etcdError("key not found");
export const LEASE_NOT_FOUND: EtcdError = etcdError("requested lease not found");

/** A revision that no store reaches. */
export const FAR_FUTURE: number = 2 ** 52;
