/**
 * Runs auto-compaction while this member is the leader, on the schedule from compaction-schedule.ts. Owns one timer.
 */
import type { Revision } from "../../base/ids.ts";
import type { Clock, Timer } from "../../env/clock.ts";
import type { Trace } from "../../env/trace.ts";
import { CompactionRequest } from "../../proto/gen/etcdserverpb.ts";
import { ETCD_ERRORS, isEtcdError } from "../errors.ts";
import type { Member } from "../member/member.ts";
import type { Retention } from "../model.ts";
import { type CompactionSchedule, scheduleOf } from "./compaction-schedule.ts";
import type { KvService } from "./kv.ts";

export interface AutoCompactionOptions {
  readonly member: Pick<Member, "serving" | "status">;
  readonly requests: Pick<KvService, "compact">;
  readonly clock: Clock;
  readonly trace: Trace;
  readonly retention: Retention;
}

export class AutoCompaction {
  readonly #options: AutoCompactionOptions;
  #timer: Timer | null = null;
  #isStopped = false;

  /** The schedule starts once the member is serving. */
  constructor(options: AutoCompactionOptions) {
    this.#options = options;
    void options.member.serving.then(() => this.#wait(scheduleOf(options.retention, options.member.status.revision)));
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  #wait(schedule: CompactionSchedule): void {
    if (this.#isStopped) return;
    this.#timer = this.#options.clock.after(schedule.everyMs, () => {
      const { revision: newest, role } = this.#options.member.status;
      const due = schedule.poll(newest, role === "leader");
      if (due === null) this.#wait(schedule);
      else void this.#compact(schedule, due).then(() => this.#wait(schedule));
    });
  }

  async #compact(schedule: CompactionSchedule, revision: Revision): Promise<void> {
    const { requests, trace, retention } = this.#options;
    const kind = retention.kind === "time" ? "periodic" : "revision";
    const result = await requests.compact(CompactionRequest.create({ revision }));
    // "Already compacted" counts as success: another leader may have done it.
    if (isEtcdError(result) && result !== ETCD_ERRORS.compacted) {
      trace.warn(`failed auto ${kind} compaction`, { revision, error: result.message });
      return;
    }
    schedule.compacted(revision);
    trace.info(`completed auto ${kind} compaction`, { revision });
  }
}
