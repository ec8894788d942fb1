/**
 * Measures a member's memory while many clients read nothing of their responses. A budget that is never reached, such
 * as `--budget-mib 4096`, shows what they would cost without one.
 *
 *   npm run program -- bench/stalled-readers [--readers 200] [--range-mib 8] [--budget-mib 128]
 *
 * With `--interleaved STEPS`, it measures instead how much a member grows by that many small things that last, such as
 * unread events or idle connections, with other traffic between them. `--only TEXT` selects among those loads.
 */
import { parseArgs } from "node:util";
import { growthUnder, LOADS } from "../support/interleaved-loads.ts";
import { Cleanups } from "../support/owner.ts";
import { stallReaders } from "../support/stalled-readers.ts";

const MIB = 1024 ** 2;

const { values } = parseArgs({
  options: {
    readers: { type: "string", default: "200" },
    "range-mib": { type: "string", default: "8" },
    "budget-mib": { type: "string", default: "128" },
    interleaved: { type: "string" },
    only: { type: "string", default: "" },
  },
});
const inMib = (bytes: number): string => `${(bytes / MIB).toFixed(1)} MiB`;
const budgetBytes = Number(values["budget-mib"]) * MIB;

async function measureLargeResponses(cleanups: Cleanups): Promise<void> {
  const rangeBytes = Number(values["range-mib"]) * MIB;
  const result = await stallReaders(cleanups, { readers: Number(values.readers), rangeBytes, budgetBytes });
  console.log(`queued at the peak: ${inMib(result.peakQueuedBytes)}`);
  console.log(`resident: ${inMib(result.residentBeforeBytes)} before, ${inMib(result.peakResidentBytes)} at the peak`);
  console.log(`evictions: ${result.evictions}`);
  console.log(`served meanwhile: ${result.rounds} rounds of a put, a read, a watch event, a keepalive and /health`);
}

async function measureInterleaved(cleanups: Cleanups): Promise<void> {
  for (const [name, load] of Object.entries(LOADS).filter(([name]) => name.includes(values.only))) {
    const growth = await growthUnder(cleanups, load, Number(values.interleaved), budgetBytes);
    const [queued, heap, resident] = [growth.queuedBytes, growth.heapBytes, growth.residentBytes].map(inMib);
    console.log(`${name}: queued ${queued}, heap ${heap}, resident ${resident}`);
    await cleanups.run();
  }
}

const cleanups = new Cleanups();
try {
  await (values.interleaved === undefined ? measureLargeResponses(cleanups) : measureInterleaved(cleanups));
} finally {
  await cleanups.run();
}
