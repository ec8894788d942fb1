/**
 * Measures a member's memory while many clients read nothing of their responses. A budget that is never reached, such
 * as `--budget-mib 4096`, shows what they would cost without one.
 *
 *   npm run program -- bench/stalled-readers [--readers 200] [--range-mib 8] [--budget-mib 128]
 */
import { parseArgs } from "node:util";
import { Cleanups } from "../support/owner.ts";
import { stallReaders } from "../support/stalled-readers.ts";

const MIB = 1024 ** 2;

const { values } = parseArgs({
  options: {
    readers: { type: "string", default: "200" },
    "range-mib": { type: "string", default: "8" },
    "budget-mib": { type: "string", default: "128" },
  },
});
const inMib = (bytes: number): string => `${Math.round(bytes / MIB)} MiB`;

const cleanups = new Cleanups();
try {
  const result = await stallReaders(cleanups, {
    readers: Number(values.readers),
    rangeBytes: Number(values["range-mib"]) * MIB,
    budgetBytes: Number(values["budget-mib"]) * MIB,
  });
  console.log(`queued at the peak: ${inMib(result.peakQueuedBytes)}`);
  console.log(`resident: ${inMib(result.residentBeforeBytes)} before, ${inMib(result.peakResidentBytes)} at the peak`);
  console.log(`evictions: ${result.evictions}`);
  console.log(`served meanwhile: ${result.rounds} rounds of a put, a read, a watch event, a keepalive and /health`);
} finally {
  await cleanups.run();
}
