/**
 * Compares the members' hashes and metadata, and reads the keys back, at regular times of a long run. At its end, the
 * load and the compactions would long have erased what a member lost or corrupted hours before.
 */

import type { Clock } from "../../../env/clock.ts";
import { Pauses } from "../../load/pause.ts";
import type { ReadBack } from "../../load/read-back.ts";
import type { AuditPart, RunEvent } from "../../model/events.ts";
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
/** The reads and the hashes may each take this share of the load's time, so that slow hashes postpone no read. */
const TIME_SHARE = 0.01;
/** Each may take this long in all, however short the load, which is too little to show in a long run's metrics. */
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

/** One part of the audits, which is left out while it would exceed its share of the time. */
class PacedPart {
  readonly #part: AuditPart;
  readonly #options: Pick<AuditOptions, "record" | "nowNs">;
  readonly #sinceNs: number;
  #spentNs = 0;
  #lastNs = 0;

  constructor(part: AuditPart, options: Pick<AuditOptions, "record" | "nowNs">) {
    this.#part = part;
    this.#options = options;
    this.#sinceNs = options.nowNs();
  }

  /** Runs `audit` if there is time for it to take as long as it last did, and puts it on the timeline. */
  async run(audit: () => Promise<void>): Promise<void> {
    const { record, nowNs } = this.#options;
    const startNs = nowNs();
    if (this.#spentNs + this.#lastNs > Math.max(TIME_ALLOWANCE_NS, TIME_SHARE * (startNs - this.#sinceNs))) return;
    await audit();
    const atNs = nowNs();
    this.#lastNs = atNs - startNs;
    this.#spentNs += this.#lastNs;
    record({ atNs, kind: "audited", part: this.#part, startNs });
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
  const reads = new PacedPart("reads", options);
  const hashes = new PacedPart("hashes", options);
  const readServing = async (): Promise<void> => {
    if (pauses.over) return;
    await reads.run(async () => {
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
    if (cluster === null || hasDiverged || !mayAudit()) continue;
    await hashes.run(async () => {
      hasDiverged = await auditHashes(cluster, options, pauses, mayAudit);
    });
  }
}

/** Records whether the hashes could be compared, and resolves with whether they differ. */
async function auditHashes(
  cluster: HashedMembers,
  { record, recordCustom, nowNs }: AuditOptions,
  pauses: Pauses,
  mayAudit: () => boolean,
): Promise<boolean> {
  for (let attempt = 1; mayAudit(); attempt++) {
    const { members, text, responsive } = await readHashes(cluster);
    if (hashesDiverge(members)) {
      record({ atNs: nowNs(), kind: "observed", check: "hashes", members, text });
      return true;
    }
    const hashes = responsive.flatMap((name) => members[name] ?? []);
    const isComplete = hashes.length === responsive.length && new Set(hashes.map(compactionOf)).size === 1;
    if (isComplete || attempt === HASH_ATTEMPTS) {
      recordCustom(HASH_AUDIT_ENTRY, { isComplete } satisfies HashAudit);
      break;
    }
    await pauses.wait(POLL_MS);
  }
  return false;
}
