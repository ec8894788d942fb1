/** What a store's replies say of its state. It resolves relative revisions, and decides which steps to skip. */
import { AlarmAction, AlarmType } from "../../../proto/gen/etcdserverpb.ts";
import { KV, Maintenance, Watch } from "../../../proto/gen/rpc.ts";
import { RaisedAlarms } from "./alarms.ts";
import { isObject, type Reply } from "./reply.ts";
import { mayReplace, requestsTo, resolve, type Step } from "./step.ts";

/** The revisions from which the step's watchers start. */
export function startRevisions(step: Step, { newest }: StoreState): readonly number[] {
  return requestsTo(Watch.Watch, step).flatMap(({ requestUnion }) =>
    requestUnion?.kind === "createRequest" ? resolve(requestUnion.value.startRevision, newest) : [],
  );
}

export class StoreState {
  newest = 1;
  /** The revision of the last compaction, or -1 if there was none. */
  compacted = -1;
  /** Whether another member, or this one after a restart, may apply the next log entry too. */
  mayApplyAgain = true;
  readonly compactions: Set<number> = new Set();
  /**
   * Compacted revisions whose hash is not defined. After a restart, a member has it only if it replayed the compaction.
   * And Go etcd stores an arbitrary one for revision 0 and for a revision without a live key.
   */
  readonly unstableHashes: Set<number> = new Set();
  /** Revisions in which a key may have been deleted and put again. */
  readonly replaced: Set<number> = new Set();
  readonly alarms: RaisedAlarms = new RaisedAlarms();

  record(step: Step, reply: Reply): void {
    if (step.kind === "start") for (const revision of this.compactions) this.unstableHashes.add(revision);
    if ("error" in reply) {
      // A write that exceeds the quota raises the alarm itself.
      if (JSON.stringify(reply).includes("space exceeded") && !this.alarms.isRaised(AlarmType.NOSPACE))
        this.alarms.record({ action: AlarmAction.ACTIVATE, alarm: AlarmType.NOSPACE, memberId: 1n });
      return;
    }
    for (const { revision } of requestsTo(KV.Compact, step)) {
      this.compacted = resolve(revision, this.newest);
      this.compactions.add(this.compacted);
    }
    const { header } = reply;
    if (isObject(header)) this.newest = Math.max(this.newest, Number(header["revision"]) || 0);
    if (requestsTo(KV.Txn, step).some(mayReplace)) this.replaced.add(this.newest);
    for (const request of requestsTo(Maintenance.Alarm, step)) this.alarms.record(request);
  }
}
