/** The etcd versions that this server reports. */

/** The etcd release whose wire behaviour this server implements. Clients enable features based on it. */
export const SERVER_VERSION = "3.7.1";
export const CLUSTER_VERSION = "3.7.0";
export const STORAGE_VERSION = "3.7.0";
/** The only valid downgrade target: one minor version back, as in etcd. */
export const DOWNGRADE_VERSION = "3.6.0";

/** Drops the patch number: "3.7.0" becomes "3.7". */
export function minorOf(version: string): string {
  return version.replace(/\.\d+$/, "");
}
