/**
 * Checks the writes that a store refuses for lack of space at the end of a run, or after a fault has freed the space
 * and disarmed the alarm. Until that disarming, a quota explains them.
 */
import type { Operations } from "../../history/operations.ts";
import type { AccountEntry } from "../../model/account.ts";
import type { Consequence } from "../../model/consequence.ts";
import { classifyError } from "../../model/etcd-errors.ts";
import type { RunEvent } from "../../model/events.ts";
import { formatBytes, plural } from "../../model/format.ts";
import type { Evidence } from "../../model/outcome.ts";
import { doubt, failure, tolerated } from "./texts.ts";

type Disarming = Extract<RunEvent, { kind: "alarm-disarmed" }>;
type Injected = Extract<RunEvent, { kind: "fault-injected" }>;
type Probe = Extract<RunEvent, { kind: "recovery-probed" }>;

interface SpaceEvidence {
  /** Failures and doubts. */
  readonly found: readonly Evidence[];
  readonly notes: readonly Evidence[];
}

/** When the latest request of the load began that was refused for lack of space. Undefined if none was. */
export function lastRefusalNs(
  operations: Operations,
  account: readonly AccountEntry[],
  carriedNs: number | undefined,
): number | undefined {
  let lastNs = carriedNs;
  const add = (reason: string | undefined, startNs: number): void => {
    if (reason !== undefined && classifyError(reason) === "no-space") lastNs = Math.max(lastNs ?? startNs, startNs);
  };
  for (let row = 0; row < operations.length; row++)
    if (!operations.isOk(row)) add(operations.reason(row), operations.startNs.get(row));
  for (const { outcome, reason, startNs } of account) if (outcome !== "ok") add(reason, startNs);
  return lastNs;
}

/** `refusedNs` is the result of `lastRefusalNs`. `hasQuota` says whether the store may have reached a quota. */
export function checkSpace(
  events: readonly RunEvent[],
  refusedNs: number | undefined,
  hasQuota: boolean,
): SpaceEvidence {
  const probe = events.find((event) => event.kind === "recovery-probed");
  const disarmings = events.filter((event) => event.kind === "alarm-disarmed");
  const last = disarmings.at(-1);
  if (last === undefined) return checkProbe(probe, hasQuota);
  const kept = disarmings.find(({ isKept }) => isKept);
  if (kept !== undefined) return { found: [keptAlarm(kept, events)], notes: [] };
  const isRefused = (refusedNs !== undefined && refusedNs > last.atNs) || probe?.noSpaceErrors !== undefined;
  return { found: isRefused ? [refusedAgain(last, probe, events)] : [], notes: [] };
}

function checkProbe(probe: Probe | undefined, hasQuota: boolean): SpaceEvidence {
  const { noSpaceErrors = 0, startNs = 0 } = probe ?? {};
  if (noSpaceErrors === 0) return { found: [], notes: [] };
  const noSpace = `${plural(noSpaceErrors, "write")} of the recovery probe failed for lack of space`;
  if (!hasQuota)
    return { found: [fullStore(startNs, `${noSpace}, although the store is far below its quota`)], notes: [] };
  return {
    found: [],
    notes: tolerated("planned-errors", [`${noSpace}, which the plan's quota allows`], noSpaceErrors),
  };
}

/** The fault has measured that every database had room, so only a fault that raises the alarm can explain it. */
function keptAlarm(disarming: Disarming, events: readonly RunEvent[]): Evidence {
  const symptom = `the store kept its NOSPACE alarm after fault ${disarming.fault} had disarmed it`;
  const other = otherFaults(disarming, disarming.atNs, events).find(({ consequence }) => mayRaiseAlarm(consequence));
  if (other !== undefined) return undecided(symptom, `fault ${other.fault} may have raised the alarm again`);
  return fullStore(disarming.atNs, `${symptom}, although every member's database has room`);
}

/**
 * A database shrinks only when a fault defragments or replaces it. Without such a fault, a database that has room at
 * the end of the run has had room ever since the disarming.
 */
function refusedAgain(disarming: Disarming, probe: Probe | undefined, events: readonly RunEvent[]): Evidence {
  const symptom = `the store refused writes for lack of space after fault ${disarming.fault} had disarmed its alarm`;
  const dbBytes = probe?.dbBytes;
  if (dbBytes === undefined) return undecided(symptom, "the size of its databases is unknown");
  const size = `its largest database has ${formatBytes(dbBytes)}`;
  if (dbBytes > disarming.roomBelowBytes) return undecided(symptom, `the load may have filled it again, as ${size}`);
  const other = otherFaults(disarming, Infinity, events).find(
    ({ consequence }) => mayRaiseAlarm(consequence) || mayShrinkDatabase(consequence),
  );
  if (other !== undefined) return undecided(symptom, `fault ${other.fault} may explain that`);
  return fullStore(disarming.atNs, `${symptom}, although it has room: ${size}`);
}

/** The injections, besides the one that disarmed the alarm, that were active between that moment and `untilNs`. */
function otherFaults({ fault, atNs }: Disarming, untilNs: number, events: readonly RunEvent[]): readonly Injected[] {
  const active = new Map<string, Injected>();
  const later: Injected[] = [];
  for (const event of events) {
    if (event.atNs > untilNs) break;
    if (event.kind === "fault-injected" && event.atNs > atNs) later.push(event);
    else if (event.kind === "fault-injected" && event.fault !== fault) active.set(event.fault, event);
    else if (event.kind === "fault-healed" && event.atNs < atNs) active.delete(event.fault);
  }
  return [...active.values(), ...later];
}

/** A fault without a consequence explains every error. */
function mayRaiseAlarm(consequence: Consequence | undefined): boolean {
  return consequence === undefined || consequence.errors?.includes("no-space") === true;
}

/**
 * Whether a fault with this consequence may have made a database smaller, so that its final size does not show whether
 * it was full earlier. A maintenance call may be a defragmentation. A fault that excuses any single error, and does not
 * act on the network, may have replaced a member or its data.
 */
function mayShrinkDatabase({ errorsDuringCalls, demands, links }: Consequence = {}): boolean {
  const makesMaintenanceCalls = errorsDuringCalls !== undefined;
  const actsOnMembers = demands !== undefined && links === undefined;
  return makesMaintenanceCalls || actsOnMembers;
}

function fullStore(sinceNs: number, symptom: string): Evidence {
  return failure([{ what: "writes", sinceNs, members: [], errorClass: "no-space" }], [symptom], null);
}

function undecided(symptom: string, reason: string): Evidence {
  return doubt("fault-unhealed", `Liveness is inconclusive: ${symptom}, but ${reason}`);
}
