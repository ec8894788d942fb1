/** Tells a member's crash from its refusal to start, and keeps the logs of crashes. */
import { cpSync } from "node:fs";
import { join } from "node:path";
import type { MemberExit } from "../../cluster/cluster.ts";
import { exitText } from "../../cluster/ready.ts";
import { siteOf } from "../../model/failure.ts";
import { crashStack, foundNoCluster } from "../../targets/crash-signature.ts";
import { isOfTheHost, startCrashIn } from "../../targets/start-crash.ts";
import type { Ending } from "./compare.ts";
import type { Step } from "./step.ts";

export interface UnplannedExit {
  readonly exit: MemberExit;
  /** What the process has logged since its start. */
  readonly log: string;
  readonly signature: string | null;
}

const KEPT_CRASHES_MAX = 10;

/** `step` is the one during which the member has exited. */
export function endingOfExit(unplanned: UnplannedExit, step: Step | undefined): Ending {
  const { exit, log, signature } = unplanned;
  const reason = signature ?? `${exit.member} ${exitText(exit)}`;
  if (isRefusal(unplanned, step)) return { field: "failure", reason };
  return { field: "crash", reason, crash: { signature, stack: crashStack(log) } };
}

/** A starting member may exit on purpose: over new flags, over a port that is taken, or to join at its next attempt. */
function isRefusal({ exit, log, signature }: UnplannedExit, step: Step | undefined): boolean {
  if (step?.kind !== "start") return false;
  if (foundNoCluster(signature)) return true;
  if (startCrashIn(log, exit.signal) !== null) return false;
  return step.flags !== undefined || isOfTheHost(signature ?? log.trimEnd().split("\n").at(-1) ?? "");
}

/** Keeps the logs of the first crash at each site, since shrinking repeats a crash many times. */
export class CrashLogs {
  readonly #bySite = new Map<string, string>();
  readonly #parent: () => string;

  constructor(parent: () => string) {
    this.#parent = parent;
  }

  /** Copies the folder `logs` if the ending is a new crash, and adds to the ending where they are. */
  keep(ending: Ending, logs: string): Ending {
    if (ending.crash === undefined) return ending;
    const site = siteOf(ending.reason);
    if (!this.#bySite.has(site) && this.#bySite.size < KEPT_CRASHES_MAX) {
      const folder = join(this.#parent(), `differential-${this.#bySite.size + 1}`);
      cpSync(logs, folder, { recursive: true });
      this.#bySite.set(site, folder);
    }
    return { ...ending, crash: { ...ending.crash, logs: this.#bySite.get(site) } };
  }
}
