/** Finds work that never ends, such as a proposal that is retried forever, or a busy loop. No response shows it. */
import type { Exposition } from "../../../base/exposition.ts";
import type { Reply } from "./reply.ts";

/** Longer than the 3 s after which etcd retries the revocation of a lease. */
export const IDLE_PERIOD_MS = 3500;
/** The work that the last requests have left, such as a compaction, must end within all but the last of these. */
const PERIODS_MAX = 3;

/** For each kind of work, its counter and how far that may rise in a period. */
const WORK = [
  { field: "keepsProposing", metric: "etcd_server_proposals_committed_total", riseMax: 0 },
  { field: "keepsUsingCpu", metric: "process_cpu_seconds_total", riseMax: IDLE_PERIOD_MS / 1000 / 4 },
] as const;

/** Whether a member without requests does each kind of work in every period. */
export async function idleReply(
  read: () => Promise<Exposition>,
  waitOnePeriod: () => Promise<unknown>,
): Promise<Reply> {
  let lasting = [...WORK];
  let before = await read();
  for (let period = 0; period < PERIODS_MAX && lasting.length > 0; period++) {
    await waitOnePeriod();
    const after = await read();
    lasting = lasting.filter(({ metric, riseMax }) => after.sum(metric) - before.sum(metric) > riseMax);
    before = after;
  }
  return Object.fromEntries(WORK.map((work) => [work.field, lasting.includes(work)]));
}
