/**
 * Finds out with few runs whether a suite stops a planted bug. The next run follows from the stored results, so a
 * measurement can be made in pieces.
 */
import type { DoubtCause } from "../../../src/harness/model/doubts.ts";
import type { Entry, EntryResult } from "./entries.ts";

/** The runs of one entry on one build. */
export interface Runs {
  /** The results so far, oldest first. */
  readonly stored: readonly EntryResult[];
  /** Adds a run. Resolves with null if this command may not start it. */
  runAgain(): Promise<EntryResult | null>;
}

export interface Fate {
  /**
   * FAIL: an entry fails. INCONCLUSIVE: none fails, but one is inconclusive twice, and not because of the host.
   * PASS: every entry passes. OPEN: an entry has yet to run, or has had only a busy host.
   */
  readonly status: "FAIL" | "INCONCLUSIVE" | "PASS" | "OPEN";
  /** The entry that decides the status, or that keeps it open. */
  readonly entry?: string;
  readonly reason: string;
}

/** These entries find most bugs in replication per second. The others follow, the cheapest first. */
const LIKELIEST = ["simulation", "short soak", "failover", "interruptions", "durability", "operations"];
const HOST_CAUSES: readonly DoubtCause[] = ["host-stall", "generator-behind", "outside-kill"];

/** `entries` must be sorted by their cost. */
export function likeliestFirst(entries: readonly Entry[]): readonly Entry[] {
  const rank = ({ name }: Entry): number => (LIKELIEST.includes(name) ? LIKELIEST.indexOf(name) : LIKELIEST.length);
  return entries.toSorted((a, b) => rank(a) - rank(b));
}

/** Whether the run says nothing about the build. */
function isOfBusyHost({ status, causes = [] }: EntryResult): boolean {
  return status === "TIMEOUT" || (status === "INCONCLUSIVE" && causes.some((cause) => HOST_CAUSES.includes(cause)));
}

/** Stops at the first entry that fails with the bug and passes without it. */
export async function fateOf(
  entries: readonly Entry[],
  runsOf: (entry: Entry, build: "planted" | "plain") => Runs,
): Promise<Fate> {
  const undecided: Fate[] = [];
  for (const entry of entries) {
    const { name } = entry;
    const result = await settle(runsOf(entry, "planted"));
    if (result.status === "PASS") continue;
    const control = result.status === "OPEN" ? null : await settle(runsOf(entry, "plain"));
    if (control === null) undecided.push({ ...result, entry: name });
    else if (control.status !== "PASS")
      undecided.push({ status: "OPEN", entry: name, reason: `${result.status}; without the bug: ${control.reason}` });
    else if (result.status === "FAIL") return { ...result, entry: name };
    else undecided.push({ ...result, entry: name });
    // Until the run without the bug has decided, the later entries would probably be wasted.
    if (result.status === "FAIL" && control?.status === "OPEN") break;
  }
  return undecided.find(({ status }) => status === "OPEN") ?? undecided[0] ?? { status: "PASS", reason: "" };
}

/** Runs an entry until it has a result. After a busy host it gives up, and a later command tries again. */
async function settle({ stored, runAgain }: Runs): Promise<Fate> {
  const results = [...stored];
  for (;;) {
    const counted = results.filter((result) => !isOfBusyHost(result));
    const decisive = counted.find(({ status }) => status !== "INCONCLUSIVE") ?? counted[1];
    if (decisive !== undefined) return { status: decisive.status as Fate["status"], reason: reasonOf(decisive) };
    const last = results.at(-1);
    const isBusy = last !== undefined && isOfBusyHost(last);
    const next = isBusy && results.length > stored.length ? null : await runAgain();
    if (next === null) return { status: "OPEN", reason: isBusy ? `busy host (${reasonOf(last)})` : "not run yet" };
    results.push(next);
  }
}

function reasonOf({ status, failures = [], causes = [], headline }: EntryResult): string {
  const kinds = [...new Set(status === "FAIL" ? failures : causes)].join(", ");
  return kinds === "" ? headline : `${kinds}: ${headline}`;
}
