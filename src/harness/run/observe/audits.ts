/**
 * Compares the members' hashes and metadata, and reads the keys back, at regular times of a long run. At its end, the
 * load and the compactions would long have erased what a member lost or corrupted hours before.
 */

import type { Clock } from "../../../env/clock.ts";
import { Pauses } from "../../load/pause.ts";
import type { ReadBack } from "../../load/read-back.ts";
import { AUDIT_TIME_SHARE, type AuditPart, type RunEvent } from "../../model/events.ts";
import {
  compactionOf,
  HASH_AUDIT_ENTRY,
  type HashAudit,
  type HashedMembers,
  hashesDiverge,
  readHashes,
} from "../../model/hashes.ts";
import type { RecordCustom } from "../../model/history.ts";
import type { Availability } from "../../policy/availability.ts";

const POLL_MS = 250;
/** A compaction that overtakes a comparison leaves hashes missing or incomparable, so it is tried this often. */
const HASH_ATTEMPTS = 5;
/** Each part may take this long in all, however short the load, which is too little to show in a long run's metrics. */
const TIME_ALLOWANCE_NS = 2e9;

interface AuditOptions {
  readonly everyMs: number;
  /** Null if the plan does not check hashes. */
  readonly cluster: HashedMembers | null;
  /** Null if the plan does not check reads. */
  readonly readBack: Pick<ReadBack, "round"> | null;
  /** Compares the metadata of the members that must serve, and resolves with whether they have diverged. */
  readonly compareMetadata: (mustServe: (member: string) => boolean) => Promise<boolean>;
  readonly availability: Pick<Availability, "isUndisturbed" | "mustServe">;
  readonly record: (event: RunEvent) => void;
  readonly recordCustom: RecordCustom;
  readonly clock: Clock;
  readonly nowNs: () => number;
}

/** Keeps one part of the audits to its share of the time. */
class Pace {
  readonly #part: AuditPart;
  readonly #options: AuditOptions;
  readonly #sinceNs: number;
  #spentNs = 0;
  /** The time that the last requests took, and how much of it counted. */
  #last = { tookNs: 0, countedNs: 0 };

  constructor(part: AuditPart, options: AuditOptions) {
    this.#part = part;
    this.#options = options;
    this.#sinceNs = options.nowNs();
  }

  /** Whether there is time for the requests to take as long as they last did. If not, records that they are skipped. */
  admit(): boolean {
    const { record, nowNs } = this.#options;
    const atNs = nowNs();
    const budgetNs = Math.max(TIME_ALLOWANCE_NS, AUDIT_TIME_SHARE * (atNs - this.#sinceNs));
    const hasTime = this.#spentNs + this.#last.countedNs <= budgetNs;
    if (!hasTime) record({ atNs, kind: "audit-skipped", part: this.#part });
    return hasTime;
  }

  /** Puts the requests on the timeline, and counts their time. */
  async timed<Result>(requests: () => Promise<Result>): Promise<Result> {
    const { availability, record, nowNs } = this.#options;
    const startNs = nowNs();
    const wasUndisturbed = availability.isUndisturbed;
    const result = await requests();
    const atNs = nowNs();
    record({ atNs, kind: "audited", part: this.#part, startNs });
    const tookNs = atNs - startNs;
    // A new fault may have held them up, so they count only as far as the last ones were as slow.
    const countedNs = wasUndisturbed && !availability.isUndisturbed ? Math.min(tookNs, this.#last.tookNs) : tookNs;
    this.#last = { tookNs, countedNs };
    this.#spentNs += countedNs;
    return result;
  }
}

/**
 * Audits the cluster until `ended` aborts, and resolves after the last request. A fault that excuses anything postpones
 * an audit. If it lasts, the keys and the metadata are still read through the members that must serve.
 */
export async function runAudits(options: AuditOptions, ended: AbortSignal): Promise<void> {
  const { everyMs, cluster, readBack, availability, clock } = options;
  const pauses = new Pauses(clock, ended);
  const mayAudit = (): boolean => !pauses.over && availability.isUndisturbed;
  const mustServe = (member: string): boolean => !pauses.over && availability.mustServe(member);
  let hasDiverged = false;
  let hasMetadataDiverged = false;
  const reads = new Pace("reads", options);
  const hashes = new Pace("hashes", options);
  const readServing = async (): Promise<void> => {
    if (pauses.over || !reads.admit()) return;
    await reads.timed(async () => {
      await readBack?.round(mustServe);
      if (!hasMetadataDiverged) hasMetadataDiverged = await options.compareMetadata(mustServe);
    });
  };
  while (!pauses.over) {
    await pauses.wait(everyMs);
    for (let polls = 1; !pauses.over && !availability.isUndisturbed; polls++) {
      if (polls % Math.ceil(everyMs / POLL_MS) === 0) await readServing();
      await pauses.wait(POLL_MS);
    }
    // The reads come first: a member serves them only once it has caught up after a fault.
    await readServing();
    // Members that have diverged mostly stay so, and one event proves it.
    if (cluster === null || hasDiverged || !mayAudit() || !hashes.admit()) continue;
    hasDiverged = await auditHashes(() => hashes.timed(() => readHashes(cluster)), options, pauses, mayAudit);
  }
}

/** Records whether the hashes could be compared, and resolves with whether they differ. */
async function auditHashes(
  read: () => ReturnType<typeof readHashes>,
  { record, recordCustom, nowNs }: AuditOptions,
  pauses: Pauses,
  mayAudit: () => boolean,
): Promise<boolean> {
  for (let attempt = 1; mayAudit(); attempt++) {
    const { members, text, responsive } = await read();
    if (hashesDiverge(members)) {
      record({ atNs: nowNs(), kind: "observed", check: "hashes", members, text });
      return true;
    }
    const hashes = responsive.flatMap((name) => members[name] ?? []);
    // The hash of the only member that responds is compared with nothing.
    const needed = Math.max(responsive.length, Math.min(2, Object.keys(members).length));
    const isComplete = hashes.length >= needed && new Set(hashes.map(compactionOf)).size === 1;
    if (isComplete || attempt === HASH_ATTEMPTS) {
      recordCustom(HASH_AUDIT_ENTRY, { isComplete } satisfies HashAudit);
      break;
    }
    await pauses.wait(POLL_MS);
  }
  return false;
}
