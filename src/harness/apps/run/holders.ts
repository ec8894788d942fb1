/** Keeps a run going after its load until the state of an application's locks allows a verdict. */
import { isAwaitingHolder, limitNs } from "../checks/failover.ts";
import { isSteppingDown } from "../checks/holders.ts";
import { longestTtlMs } from "../metrics/locks.ts";
import { type Leads, STEP_DOWN_MS } from "../model/checks.ts";
import type { AppContext } from "./context.ts";
import { pollRecords } from "./poll.ts";

const POLL_MS = 100;
/** Each poll reads all records, and no line gets its time meanwhile. This keeps that to a small share of the wait. */
const PAUSE_PER_RECORD_MS = 0.05;
/** The application chooses its TTL, which must not keep a run from ending. */
const AWAITED_TTL_MAX_MS = 300_000;

/** Resolves when each lock has one holder or is idle, or when its lack or excess of holders has become a violation. */
export async function awaitHolders({ app, recorder, journal, clock, signal }: AppContext, leads: Leads): Promise<void> {
  const { records } = recorder;
  const startNs = journal.nowNs();
  let hasNoted = false;
  const isSettled = (): boolean => {
    if (recorder.hasTimedOut("leads")) return true;
    const nowNs = journal.nowNs();
    if (isSteppingDown(leads, records, nowNs, startNs)) return false;
    if (!isAwaitingHolder(app, records, journal.events, nowNs)) return true;
    if (!hasNoted) journal.note(`waiting for ${app.name} to have a holder`);
    hasNoted = true;
    return false;
  };
  await recorder.caughtUp();
  const ttlMs = Math.min(longestTtlMs(records) ?? 0, AWAITED_TTL_MAX_MS);
  const intervalMs = Math.max(POLL_MS, records.length * PAUSE_PER_RECORD_MS);
  const stepDownMs = (leads.stepDownMs ?? Math.max(ttlMs, STEP_DOWN_MS)) + leads.outputDelayMs;
  const timeoutMs = limitNs(app, ttlMs) / 1e6 + stepDownMs;
  await pollRecords(recorder, isSettled, { clock, intervalMs, timeoutMs, signal });
}
