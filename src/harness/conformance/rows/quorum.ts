/** The row for a member that has lost its leader. */
import { GrpcError } from "../../../grpc/status.ts";
import { KV, Watch } from "../../../proto/gen/rpc.ts";
import { NO_QUORUM, type Probe } from "../probe.ts";
import { create } from "../requests.ts";
import { KUBERNETES, type Row, row } from "../row.ts";
import { Stream } from "../stream.ts";
import { createRequest, expectEvents, putEvent, type RawWatchStream, watch } from "../watcher.ts";
import { notInjected, outageOf, recovered } from "./durability.ts";
import { etcdError } from "./errors.ts";

const NO_LEADER = etcdError("no leader");
/** etcd needs up to two election timeouts to miss its leader, and ends the streams after three more. */
const DETECTION_MS = 10_000;

/** The store must end `stream`, which goes to the first endpoint, with "no leader". */
async function expectNoLeader(t: Probe, stream: RawWatchStream, state: string): Promise<void> {
  const waitMs = DETECTION_MS + t.store.timeoutMs;
  const ending = await stream.ending(waitMs);
  if (ending instanceof GrpcError) return t.check(Watch.Watch, createRequest(t.all), NO_LEADER, ending);
  // A member that does not respond at all has not ignored the metadata.
  await t.given(t.call(KV.Range, { ...t.all, serializable: true }));
  const what = ending === null ? `was open after ${waitMs / 1000} s` : "ended without an error";
  throw stream.ignored(NO_LEADER, `a watch that requires a leader ${what}, although the member ${state}`);
}

export const QUORUM_ROWS: readonly Row[] = [
  // kube-apiserver would otherwise keep its watch on a member that is cut off, and serve a stale cache without end.
  row(
    "quorum.require-leader",
    "A member without a leader ends and refuses the watches that require one",
    { ...KUBERNETES, clusterWide: true, slow: true, outage: NO_QUORUM },
    async (t) => {
      outageOf(t);
      const kv = await create(t, "a");
      const { stream } = await watch(t, { ...t.all, startRevision: kv.modRevision });
      await expectEvents(stream, [putEvent(kv)]);
      const { withoutQuorum } = t.context;
      if (withoutQuorum === undefined) {
        t.detail = "the store serves such a watch, and has no quorum to lose";
        return;
      }
      const during = async (): Promise<void> => {
        await expectNoLeader(t, stream, "lost its quorum");
        await expectNoLeader(t, new Stream(t, Watch.Watch, createRequest(t.all)), "had no quorum when it began");
      };
      await withoutQuorum(during)
        .catch(notInjected)
        .finally(() => recovered(t));
    },
  ),
];
