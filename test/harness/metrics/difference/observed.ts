/** Builds an observed phase whose costs are known. */
import { parseScrape } from "../../../../src/harness/cluster/scrape.ts";
import type { ObservedPhase } from "../../../../src/harness/metrics/difference/server.ts";
import type { ProfileFormat } from "../../../../src/harness/model/profile.ts";
import { ServerTrack } from "../../../../src/harness/run/observe/server-track.ts";
import { PROFILE_FORMATS } from "../../../../src/harness/stored/profiles/files.ts";
import { v8Profile } from "../../stored/profiles/v8-sample.ts";

/**
 * Ten seconds of one member. Each request costs it `cpuMicros`, half a sync of 2 ms and 300 bytes to its peers. One
 * scrape is missed. `stacks` has the number of samples for each stack of `v8Profile`.
 */
export function observedPhase(
  perSecond: number,
  cpuMicros: number,
  stacks: Readonly<Record<string, number>>,
): ObservedPhase {
  const track = new ServerTrack("n1");
  for (const second of [0, 3, 3.25, 6, 9, 12]) {
    const requests = perSecond * second;
    if (second === 9) track.missedScrape();
    track.addUsage(second * 1e9, { process: "1", cpuSeconds: (requests * cpuMicros) / 1e6, residentBytes: 1 });
    const text = `etcd_disk_wal_fsync_duration_seconds_count ${requests / 2}
etcd_disk_wal_fsync_duration_seconds_sum ${requests / 1000}
etcd_network_peer_sent_bytes_total{To="2"} ${requests * 100}
etcd_network_peer_sent_bytes_total{To="3"} ${requests * 200}`;
    track.addScrape(second * 1e9, parseScrape(text));
  }
  const format = PROFILE_FORMATS.find(({ extension }) => extension === ".cpuprofile") as ProfileFormat;
  const profile = format.create();
  profile.add(v8Profile(Object.entries(stacks).flatMap(([stack, samples]) => Array(samples).fill(stack))));
  const span = { startNs: 1e9, endNs: 11e9 };
  return {
    span,
    events: [{ kind: "leader", member: "n1", term: 2, atNs: 0 }],
    buckets: [{ ...span, classes: { put: { ok: 10 * perSecond, errors: 7, p50Ns: 1, p99Ns: 1 } } }],
    server: { members: [track.samples] },
    topology: undefined,
    profiles: [{ phase: "1-steady", member: "n1", format, profile }],
  };
}
