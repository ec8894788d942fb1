/**
 * Checks that servers with a deliberate bug make the expected conformance row wrong:
 * `npm run program -- system/conformance-mutants`, with mutants' names to run only those. Most other mutants need a
 * partition or a snapshot, which no row provokes.
 */
import type { ConformanceResult } from "../../src/harness/conformance/conformance.ts";
import type { MutantName } from "../../src/mutants/names.ts";
import { faultline, Workspace } from "../support/faultline.ts";

const CAUGHT_BY: Readonly<Partial<Record<MutantName, string>>> = {
  "read-locally": "consistency.reads",
  "answer-early": "consistency.reads",
  "stale-cache": "consistency.serializable",
  "newest-page": "range.pages",
  "store-zeros": "consistency.put-delete",
  "keep-deleted": "consistency.put-delete",
  drift: "consistency.put-delete",
  "delete-two": "delete.key",
  "ignore-compares": "consistency.compare-and-swap",
  "lease-hasty": "lease.expiry",
  "watch-loss": "delivery.complete",
  "watch-twice": "delivery.complete",
  "watch-puts-only": "delivery.complete",
  "watch-previous": "delivery.complete",
  "watch-old-value": "delivery.complete",
  "watch-order": "delivery.complete",
  "watch-cancelled": "compact.watch-synced",
};

const names = process.argv.slice(2);
const place = new Workspace();
try {
  for (const name of names.length > 0 ? names : Object.keys(CAUGHT_BY)) {
    const id = CAUGHT_BY[name as MutantName];
    if (id === undefined) throw new Error(`no row is expected to catch the mutant ${name}`);
    const args = ["conformance", "--target", `mutant:${name}`, "--only", id];
    const { code, stdout } = await faultline(...args, "--out", place.reports, "--json");
    const { outcome } = JSON.parse(stdout) as ConformanceResult;
    console.log(`${code === 2 ? "caught" : "MISSED"}  ${name}: ${outcome.reasons[0]?.summary ?? `${id} is supported`}`);
    if (code !== 2) process.exitCode = 1;
  }
} finally {
  place.remove();
}
