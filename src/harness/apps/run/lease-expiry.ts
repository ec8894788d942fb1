/** Decides from an application's live records how long a fault with `until: lease-expired` lasts. */
import type { Clock } from "../../../env/clock.ts";
import { limitNs } from "../checks/failover.ts";
import { isSteppingDown } from "../checks/holders.ts";
import { endedAt } from "../checks/kind.ts";
import { endsUnseen, type Hold, holdsByLock, holdsOf, isOpen } from "../metrics/holds.ts";
import { longestTtlMs, recoveryMs } from "../metrics/locks.ts";
import type { App } from "../model/app.ts";
import { type AppRecord, type AppRecordOf, type Leads, recordsOfKind, STEP_DOWN_MS } from "../model/checks.ts";
import { whyUnobserved } from "../model/traffic.ts";
import { pollRecords } from "./poll.ts";

const POLL_MS = 250;
/** How much longer a holder that has not stepped down in time stays cut off, so that its lateness is beyond doubt. */
const MARGIN_MS = 2000;

interface LeaseFault {
  readonly app: App;
  /** The application's records, which grow meanwhile. */
  readonly records: readonly AppRecord[];
  readonly instances: readonly string[];
  /** When the injection began. */
  readonly sinceNs: number;
  readonly clock: Clock;
  readonly signal: AbortSignal;
  nowNs(): number;
  /** See `AppRecorder`. */
  caughtUp(): Promise<void>;
  note(text: string): void;
  /** Whether a running instance has left its probes unanswered since then. */
  isSilentSince(instance: string, sinceNs: number): boolean;
}

/**
 * Call once the fault is in place. Resolves when the instances' leases have ended, a successor has had time to appear,
 * and the time to step down has passed. Rejects with the reason if the fault does not create that situation.
 */
export async function outlastLease(fault: LeaseFault): Promise<void> {
  const { app, records, instances, sinceNs } = fault;
  const subject = instances.join(", ");
  await fault.caughtUp();
  const leases = leasesAtStake(fault);
  const ttlMs = longestTtlMs(leases);
  const failure = (text: string): Error => new Error([text, whyUnobserved(records) ?? []].flat().join("; "));
  if (ttlMs === null) throw failure(`${subject} was not seen to have a lease that could expire`);
  const lost = holdsNow(fault).filter(
    ({ acquired, endNs }) => instances.includes(acquired.instance) && endNs >= sinceNs,
  );
  fault.note(`waiting for the lease of ${subject} to end (TTL ${ttlMs / 1000} s)`);
  const ids = new Set(leases.map(({ lease }) => lease));
  const ends = (): readonly AppRecordOf<"lease-ended">[] =>
    recordsOfKind(records, "lease-ended").filter(({ lease, atNs }) => ids.has(lease) && atNs >= sinceNs);
  // A new leader of the store gives each lease its full TTL again.
  const timeoutMs = ttlMs + recoveryMs(ttlMs);
  if (!(await waitFor(fault, () => new Set(ends().map(({ lease }) => lease)).size === ids.size, timeoutMs)))
    throw failure(`the lease of ${subject} (TTL ${ttlMs / 1000} s) was not seen to end within ${timeoutMs / 1000} s`);
  const wasStopped = recordsOfKind(records, "exited").some(
    ({ instance, planned, atNs }) => planned && instances.includes(instance) && atNs >= sinceNs,
  );
  if (!wasStopped && ends().every(({ by }) => by === "owner"))
    throw new Error(`${subject} revoked its lease before that could expire`);
  if (app.leads !== undefined && lost.length > 0) await outlastHolds(fault, app.leads, lost, ttlMs);
}

/** The leases that a fault has revoked; else those of the instances' locks, of their other keys, or all of theirs. */
function leasesAtStake({ records, instances, sinceNs }: LeaseFault): readonly AppRecordOf<"lease-granted">[] {
  const leases = new Map<string, AppRecordOf<"lease-granted">>();
  const keys = new Map<string, AppRecordOf<"key-owned">>();
  const revoked: AppRecordOf<"lease-revoked">[] = [];
  for (const record of records) {
    if (!("instance" in record) || !instances.includes(record.instance)) continue;
    const isBefore = record.atNs < sinceNs;
    if (record.kind === "lease-granted") leases.set(record.lease, record);
    else if (record.kind === "lease-ended" && isBefore) leases.delete(record.lease);
    else if (record.kind === "key-owned") keys.set(record.key, record);
    else if (record.kind === "key-removed" && isBefore) keys.delete(record.key);
    else if (record.kind === "lease-revoked" && !isBefore) revoked.push(record);
  }
  const owned = [...keys.values()];
  const choices = [revoked, owned.filter(({ asked }) => asked), owned].map((users) =>
    users.flatMap(({ lease }) => leases.get(lease ?? "") ?? []),
  );
  return choices.find((choice) => choice.length > 0) ?? [...leases.values()];
}

async function outlastHolds(fault: LeaseFault, leads: Leads, lost: readonly Hold[], ttlMs: number): Promise<void> {
  const { app, records, instances, nowNs } = fault;
  const isStillHeld = (): boolean => {
    const holds = holdsNow(fault);
    return lost.some((hold) => partsOf(hold, holds).some(isOpen));
  };
  const succeeded = (): readonly Hold[] => {
    const holds = holdsNow(fault);
    return lost.filter((hold) => {
      const parts = partsOf(hold, holds);
      const { acquired, startNs } = hold;
      return holds.some(
        (next) => next.acquired.lock === acquired.lock && next.startNs > startNs && !parts.includes(next),
      );
    });
  };
  const hasStandby = instances.length < app.count;
  if (hasStandby) await waitFor(fault, () => succeeded().length === lost.length, limitNs(app, ttlMs) / 1e6);
  const succeededNs = nowNs();
  await waitFor(fault, () => false, (leads.stepDownMs ?? STEP_DOWN_MS) + leads.outputDelayMs);
  // A revocation allows more time than that.
  await waitFor(fault, () => !isSteppingDown(leads, records, nowNs(), succeededNs), recoveryMs(ttlMs));
  const silentHold = (): Hold | undefined => lost.find((hold) => isFateUnknown(fault, hold, succeededNs));
  const hasSteppedDown = await waitFor(fault, () => !isStillHeld() && silentHold() === undefined, marginMs(app));
  const silent = silentHold()?.acquired.instance;
  if (silent !== undefined) throw new Error(`${silent} stopped answering its probe, so it was not seen to step down`);
  if (succeeded().length > 0) return;
  const subject = instances.join(", ");
  if (!hasSteppedDown)
    throw new Error(`${subject} had not stepped down after its lease ended, but no successor appeared`);
  // The checks excuse a vacancy during a fault, and the former holder may end it as soon as that heals.
  if (hasStandby) throw new Error(`no other instance took over after the lease of ${subject} had ended`);
}

/** A hold as it stands in `holds`, and those that continue it: each failed probe splits a hold in two. */
function partsOf({ acquired: { instance, lock }, startNs }: Hold, holds: readonly Hold[]): readonly Hold[] {
  const own = holds.filter(
    (hold) => hold.acquired.instance === instance && hold.acquired.lock === lock && hold.startNs >= startNs,
  );
  const last = own.findIndex((hold) => !endsUnseen(hold));
  return last < 0 ? own : own.slice(0, last + 1);
}

/** Whether probes that failed, or that hang since the successor appeared, hide what the former holder is doing. */
function isFateUnknown(fault: LeaseFault, hold: Hold, succeededNs: number): boolean {
  const last = partsOf(hold, holdsNow(fault)).at(-1);
  if (last === undefined || !(endsUnseen(last) || isOpen(last))) return false;
  return fault.isSilentSince(hold.acquired.instance, isOpen(last) ? succeededNs : last.endNs);
}

/**
 * Call once the fault has healed, which is when a frozen instance's time to step down begins. Resolves when no lock has
 * two holders, or that time has clearly passed. An earlier fault on either holder would end the overlap, and excuse it.
 */
export async function awaitStepDown(
  fault: Omit<LeaseFault, "instances" | "sinceNs" | "note" | "isSilentSince">,
): Promise<void> {
  const { app, records, nowNs } = fault;
  if (app.leads === undefined) return;
  const { stepDownMs = STEP_DOWN_MS, outputDelayMs } = app.leads;
  const isExclusive = (): boolean =>
    [...holdsByLock(endedAt(records, nowNs())).values()].every((holds) => holds.filter(isOpen).length <= 1);
  await waitFor(fault, isExclusive, stepDownMs + outputDelayMs + marginMs(app));
}

function marginMs({ probe }: App): number {
  // A probed hold counts only between two probes.
  return MARGIN_MS + 2 * (probe?.everyMs ?? 0);
}

function holdsNow({ records, nowNs }: LeaseFault): readonly Hold[] {
  return holdsOf(endedAt(records, nowNs()));
}

async function waitFor(
  { clock, signal, caughtUp }: Pick<LeaseFault, "clock" | "signal" | "caughtUp">,
  condition: () => boolean,
  timeoutMs: number,
): Promise<boolean> {
  return await pollRecords({ caughtUp }, condition, { clock, intervalMs: POLL_MS, timeoutMs, signal });
}
