/** Checks an imported history within limits on time and memory. */
import { getHeapStatistics } from "node:v8";
import { DEFAULT_STEPS } from "../checks/budget.ts";
import { checkImported } from "../checks/imported/check.ts";
import type { ImportedHistory } from "../history/import/imported.ts";
import type { Verdict } from "../model/verdict.ts";

const SEARCH_TIMEOUT_MS = 60_000;
const MEMORY_POLL_MS = 10;
const HEAP_SHARE_MAX = 0.75;
/** Maximum memory outside the heap, where the searches keep their visited configurations. */
const EXTERNAL_MAX_BYTES = 2 ** 30;

/** `initial` is as for `checkImported`. */
export function checkWithinLimits(history: ImportedHistory, initial: string | null): Verdict {
  const nowMs = (): number => performance.now();
  const deadlineMs = nowMs() + SEARCH_TIMEOUT_MS;
  const externalBefore = getHeapStatistics().external_memory;
  let nextPollMs = 0;
  let isExpired = false;
  const expired = (): boolean => {
    const atMs = nowMs();
    if (isExpired || atMs < nextPollMs) return isExpired;
    nextPollMs = atMs + MEMORY_POLL_MS;
    const heap = getHeapStatistics();
    isExpired =
      atMs > deadlineMs ||
      heap.used_heap_size > HEAP_SHARE_MAX * heap.heap_size_limit ||
      heap.external_memory - externalBefore > EXTERNAL_MAX_BYTES;
    return isExpired;
  };
  return checkImported(history, { steps: DEFAULT_STEPS, expired }, nowMs, initial);
}
