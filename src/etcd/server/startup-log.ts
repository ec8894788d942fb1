/** The fields of the "starting etcd-ts" log line. */
import type { TraceFields } from "../../env/trace.ts";
import { SERVER_VERSION } from "../api/version.ts";
import type { Config } from "../config/config.ts";
import type { Url } from "../config/url.ts";

/** Summarizes the configuration under the same keys as etcd's startup log. */
export function startFields(config: Config): TraceFields {
  const textsOf = (urls: readonly Url[]): readonly string[] => urls.map(({ text }) => text);
  const members = [...config.initialCluster].flatMap(([name, urls]) => textsOf(urls).map((text) => `${name}=${text}`));
  return {
    name: config.name,
    "etcd-version": SERVER_VERSION,
    "node-version": process.version,
    "data-dir": config.dataDir,
    "wal-dir": config.walDir ?? "",
    "force-new-cluster": config.forceNewCluster,
    "heartbeat-interval": `${config.heartbeatMs}ms`,
    "election-timeout": `${config.electionMs}ms`,
    "snapshot-count": config.snapshotCount,
    "snapshot-catchup-entries": config.catchUpEntries,
    "initial-advertise-peer-urls": config.advertisePeerUrls,
    "listen-peer-urls": textsOf(config.listenPeerUrls),
    "advertise-client-urls": config.advertiseClientUrls,
    "listen-client-urls": textsOf(config.listenClientUrls),
    "listen-metrics-urls": textsOf(config.listenMetricsUrls),
    "initial-cluster": members.join(","),
    "initial-cluster-state": config.initialClusterState,
    "initial-cluster-token": config.initialClusterToken,
    "quota-backend-bytes": config.quotaBytes ?? -1,
    pid: process.pid,
  };
}
