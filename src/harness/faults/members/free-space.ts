/**
 * Recovers a store from its quota as etcd's maintenance guide ("Space quota") prescribes: compact, defragment every
 * member, and disarm the alarm.
 */
import { setTimeout as delay } from "node:timers/promises";
import { nodeClock } from "../../../env/node/clock.ts";
import { pollUntil } from "../../../env/poll.ts";
import { AlarmAction, AlarmType } from "../../../proto/gen/etcdserverpb.ts";
import type { ClusterMember } from "../../cluster/cluster.ts";
import { ADMIN_ATTEMPTS } from "../../model/admin.ts";
import { hasNoSpaceAlarm, isCompacted } from "../../model/etcd-errors.ts";
import { formatBytes } from "../../model/format.ts";
import { REQUEST_MAX_BYTES, requestTimeoutMsOf } from "../../plan/effective-settings.ts";
import { Maintenance } from "../admin/maintenance.ts";
import { AdminSender } from "../admin/sender.ts";
import type { FaultContext } from "../fault.ts";
import { isDown, staysDown } from "./down.ts";
import { compareHashes } from "./hashes.ts";
import { votersOf } from "./learners.ts";
import { isLost, throwIfGivenUp } from "./lost.ts";
import { BRIEFLY, isTaskFailure, type Operator, TaskError } from "./operator.ts";
import { anySucceeds } from "./rotation.ts";

/** How long the recovery waits in all for members that another fault keeps away. */
const AWAY_TIMEOUT_MS = 120_000;
const POLL_MS = 100;
/** The time that a follower gets to finish its compaction, and an alarm that was on its way gets to arrive. */
const REPEAT_PAUSE_MS = 250;

export class QuotaRecovery {
  readonly #context: FaultContext;
  readonly #operator: Operator;
  readonly #sender: AdminSender;
  readonly #maintenance: Maintenance;
  readonly #quotaBytes: number;
  #untilMs: number | undefined;
  #freedBytes = 0;
  /** Once the alarm has been seen, an attempt that finds it gone must still record the disarming. */
  #hasSeenAlarm = false;

  constructor(context: FaultContext, operator: Operator, quotaBytes: number) {
    this.#context = context;
    this.#operator = operator;
    this.#sender = new AdminSender(context, operator);
    this.#maintenance = new Maintenance(context, operator);
    this.#quotaBytes = quotaBytes;
  }

  /**
   * Whether any of these members reports the NOSPACE alarm; null if none responds. Uses Status, which needs no quorum:
   * an overloaded cluster is slow to commit.
   */
  async isFull(members: readonly string[]): Promise<boolean | null> {
    let hasResponse = false;
    const hasAlarm = async (member: string): Promise<boolean> => {
      const { errors } = await this.#operator.at(member).maintenance.status();
      hasResponse = true;
      return hasNoSpaceAlarm(errors);
    };
    const isFull = await anySucceeds(members.map((member) => hasAlarm(member).catch(() => false)));
    return hasResponse ? isFull : null;
  }

  /**
   * Frees the space once every member serves, because a member that came back with a full database would raise the
   * alarm again. Rejects if a member stays away, if a step fails, or if the store stays full for lack of room.
   */
  async recover(): Promise<void> {
    this.#untilMs ??= performance.now() + AWAY_TIMEOUT_MS;
    for (let attempts = 1; ; attempts++) {
      await this.#awaitMembers(this.#untilMs);
      try {
        return await this.#context.maintain(() => this.#freeSpace());
      } catch (error) {
        // Another fault may have taken a member away in the middle of a step.
        if (!isTaskFailure(error) || attempts === ADMIN_ATTEMPTS || (await this.#away()).length === 0) throw error;
      }
    }
  }

  /** The voters that are expected to serve. */
  #members(): readonly string[] {
    return votersOf(this.#context.cluster).flatMap((member) => (this.#isGone(member) ? [] : member.name));
  }

  #isGone(member: ClusterMember): boolean {
    const { cluster } = this.#context;
    return staysDown(cluster, member) || isLost(cluster, member.name);
  }

  /**
   * The members that serve no write. Each of the others has applied all that was acknowledged before this call, and
   * what it had proposed before, such as an alarm, has been committed. A learner serves none: it cannot be
   * defragmented, but its full database would raise the alarm again.
   */
  async #away(): Promise<readonly string[]> {
    const members = this.#members();
    const { cluster, interrupted, storeSettings } = this.#context;
    const options = interrupted.aborted ? BRIEFLY : { timeoutMs: requestTimeoutMsOf(storeSettings) };
    const served = await Promise.all(members.map((member) => this.#sender.servesWrite(member, options)));
    const voters = votersOf(cluster).map(({ name }) => name);
    const learners = cluster.members.filter((one) => !voters.includes(one.name) && !this.#isGone(one));
    return [...members.filter((_, index) => !served[index]), ...learners.map(({ name }) => name)];
  }

  async #awaitMembers(untilMs: number): Promise<void> {
    const { cluster, interrupted } = this.#context;
    const hasLostQuorum = (): boolean => 2 * this.#members().length <= votersOf(cluster).length;
    let away: readonly string[] = [];
    const isSettled = async (): Promise<boolean> => {
      throwIfGivenUp(this.#context);
      // After a restart, an old connection would first wait out its backoff.
      this.#operator.reconnect();
      away = this.#members().filter((member) => isDown(cluster, member));
      if (away.length === 0) away = await this.#away();
      return away.length === 0 || hasLostQuorum() || interrupted.aborted;
    };
    const timeoutMs = Math.max(0, untilMs - performance.now());
    await pollUntil(isSettled, { clock: nodeClock, intervalMs: POLL_MS, timeoutMs });
    if (away.length > 0) throw new Error(`the space cannot be freed, because ${away.join(", ")} served no writes`);
  }

  async #freeSpace(): Promise<void> {
    const { metric, recordDisarming } = this.#context;
    this.#hasSeenAlarm ||= await this.#hasAlarm();
    if (!this.#hasSeenAlarm) return;
    const startMs = performance.now();
    const [first = ""] = this.#members();
    const newest = await this.#maintenance.newestRevision();
    // A full store may create no more revisions, so the first compaction leaves one for each further attempt.
    for (const revision of [newest - (ADMIN_ATTEMPTS - 1), newest])
      await this.#maintenance.compact(first, revision).catch(ignoreCompacted);
    await this.#catchUp();
    await compareHashes(this.#context);
    for (const member of this.#members()) await this.#defragment(member);
    const isKept = !(await this.#disarm(first));
    if (isKept) await this.#requireRoom();
    recordDisarming({ roomBelowBytes: this.#roomBelowBytes(), ...(isKept && { isKept }) });
    await compareHashes(this.#context);
    metric({ name: "freed", value: Math.max(0, this.#freedBytes), unit: "bytes" });
    if (isKept) return;
    metric({ name: "room again after", value: Math.round((performance.now() - startMs) * 1e6), unit: "ns" });
  }

  async #hasAlarm(): Promise<boolean> {
    const members = this.#members();
    const isFull = members.length > 0 && (await this.isFull(members));
    if (isFull === null) throw new TaskError("no member reported its alarms");
    return isFull;
  }

  async #catchUp(): Promise<void> {
    const away = await this.#away();
    if (away.length > 0) throw new TaskError(`${away.join(", ")} served no writes`);
  }

  /** Only the member that responded to the compaction is known to have finished it, so another may need a repeat. */
  async #defragment(member: string): Promise<void> {
    for (let attempts = 1; ; attempts++) {
      this.#freedBytes += await this.#maintenance.defragment(member);
      if (attempts === ADMIN_ATTEMPTS || (await this.#sizeOf(member)) <= this.#roomBelowBytes()) return;
      await delay(REPEAT_PAUSE_MS);
    }
  }

  /** Resolves with whether the alarm is gone. A correct member may raise it once more, for a write from before. */
  async #disarm(member: string): Promise<boolean> {
    await this.#catchUp();
    for (let attempts = 1; ; attempts++) {
      const { maintenance } = this.#operator.at(member);
      const { alarms } = await maintenance.alarm({ action: AlarmAction.GET });
      for (const { memberId, alarm } of alarms)
        if (alarm === AlarmType.NOSPACE) await maintenance.alarm({ action: AlarmAction.DEACTIVATE, memberId, alarm });
      await this.#catchUp();
      if (!(await this.#hasAlarm())) return true;
      if (attempts === ADMIN_ATTEMPTS) return false;
      await delay(REPEAT_PAUSE_MS);
    }
  }

  async #requireRoom(): Promise<void> {
    for (const member of this.#members()) {
      const bytes = await this.#sizeOf(member);
      if (bytes <= this.#roomBelowBytes()) continue;
      const size = `${formatBytes(bytes)} of its quota of ${formatBytes(this.#quotaBytes)}`;
      throw new Error(`the store stays full: after the compaction, the database of ${member} still takes ${size}`);
    }
  }

  async #sizeOf(member: string): Promise<number> {
    return Number((await this.#operator.at(member).maintenance.status()).dbSize);
  }

  /** etcd refuses a write whose size would take the database over its quota, so the largest write must still fit. */
  #roomBelowBytes(): number {
    return this.#quotaBytes - (this.#context.storeSettings?.maxRequestBytes ?? REQUEST_MAX_BYTES);
  }
}

/** Ignores the error that this revision has been compacted already. */
function ignoreCompacted(error: Error): void {
  if (!isCompacted(error.message)) throw error;
}
