/** Ends a run's first history when its cluster is lost, and begins the second with the restored state. */

import type { AppObserver } from "../../apps/run/observer.ts";
import { simpleCalls, writes } from "../../checks/index/calls.ts";
import type { RestoredCluster, RestoreListener } from "../../faults/fault.ts";
import type { Recorder } from "../../history/recorder.ts";
import type { LoadDriver } from "../../load/driver.ts";
import type { RecordedKeyValue } from "../../model/calls.ts";
import type { RunEvent } from "../../model/events.ts";
import { RESTORE_ENTRY, RESTORED_PAGE_ENTRY, type Restore, type RestoredPage } from "../../model/restore.ts";

/** In characters of JSON. One more key still leaves an entry below its limit. */
const PAGE_LENGTH = 32 * 1024;

interface RestoreOptions {
  readonly driver: () => LoadDriver;
  readonly apps: () => AppObserver | undefined;
  readonly nowNs: () => number;
  readonly record: (event: RunEvent) => void;
}

export class RestoreRecorder implements RestoreListener {
  readonly #options: RestoreOptions;
  #lostNs = 0;

  constructor(options: RestoreOptions) {
    this.#options = options;
  }

  readonly hasLostCluster = (): boolean => this.#lostNs > 0;

  lost(downForNs: number): void {
    const { apps, nowNs, record } = this.#options;
    this.#lostNs = nowNs();
    record({ atNs: this.#lostNs, kind: "cluster-lost", sinceNs: this.#lostNs - downForNs });
    apps()?.clusterLost();
  }

  broke(reason: string): void {
    this.#options.record({ atNs: this.#options.nowNs(), kind: "harness-broke", reason });
  }

  async restored({ facts, lastRevision, downtimeNs, client, read }: RestoredCluster): Promise<void> {
    const { apps, nowNs, record } = this.#options;
    const { keptRevision, bump, revision } = facts;
    const driver = this.#options.driver();
    for (const at of new Set([keptRevision + bump, revision])) await this.#recordKeys(at, read);
    this.#add(RESTORE_ENTRY, { ...facts, client: driver.recorder.addClient() });
    const lost = acknowledgedAfter(keptRevision, driver.recorder);
    const newest = lost.reduce((highest, each) => Math.max(highest, each), lastRevision);
    const lostRevisions = Math.max(0, newest - Math.max(1, keptRevision));
    record({ atNs: nowNs(), kind: "cluster-restored", revision, lostWrites: lost.length, lostRevisions, downtimeNs });
    driver.restartAt(revision);
    await apps()?.clusterRestored(revision, client);
  }

  reconnected(): Promise<void> {
    return this.#options.driver().reconnected();
  }

  /** Leaves out the keys whose writes the history lacks, such as an application's. */
  async #recordKeys(revision: number, read: RestoredCluster["read"]): Promise<void> {
    const driver = this.#options.driver();
    const steps = driver.recorder.lists().calls.flatMap(({ request }) => simpleCalls(request));
    const written = new Set(steps.flatMap((step) => (step.kind === "put" ? step.key : [])));
    let kvs: RecordedKeyValue[] = [];
    let length = 0;
    for await (const page of read(revision))
      for (const kv of driver.recordable(page, written)) {
        kvs.push(kv);
        length += JSON.stringify(kv).length;
        if (length < PAGE_LENGTH) continue;
        this.#add(RESTORED_PAGE_ENTRY, { revision, kvs });
        kvs = [];
        length = 0;
      }
    this.#add(RESTORED_PAGE_ENTRY, { revision, kvs });
  }

  #add(name: string, data: Restore | RestoredPage): void {
    const { driver, nowNs } = this.#options;
    if (!driver().recorder.custom(name, data, this.#lostNs, nowNs()))
      throw new Error("the history has no room for the restored keys");
  }
}

/** The revisions of the acknowledged puts, deletes and transactions that changed the store after `revision`. */
function acknowledgedAfter(revision: number, recorder: Pick<Recorder, "operations" | "lists">): number[] {
  const { operations } = recorder;
  const revisions: number[] = [];
  for (let row = 0; row < operations.length; row++)
    if (operations.isOk(row) && operations.changesStore(row) && operations.revision.get(row) > revision)
      revisions.push(operations.revision.get(row));
  for (const { request, outcome } of recorder.lists().calls)
    if (outcome.kind === "ok" && writes(request, outcome.response) && outcome.response.revision > revision)
      revisions.push(outcome.response.revision);
  return revisions;
}
