/** Ends a run's first history when its cluster is lost, and begins the second with the restored state. */

import { assert } from "../../../base/assert.ts";
import type { EtcdClient } from "../../../client/client.ts";
import type { AppObserver } from "../../apps/run/observer.ts";
import { simpleCalls, writes } from "../../checks/index/calls.ts";
import type { MetadataLedger } from "../../cluster/metadata/ledger.ts";
import type { RestoredCluster, RestoreListener } from "../../faults/fault.ts";
import type { Recorder } from "../../history/recorder.ts";
import type { LoadDriver } from "../../load/driver.ts";
import type { RecordedKeyValue } from "../../model/calls.ts";
import type { RunEvent } from "../../model/events.ts";
import { RESTORE_ENTRY, RESTORED_PAGE_ENTRY, type Restore, type RestoredPage } from "../../model/restore.ts";
import { hasOtherOperators, type MetadataContext } from "./metadata.ts";
import { compareListings, type Listing, readListing, settledSince } from "./restored-metadata.ts";

/** In characters of JSON. One more key still leaves an entry below its limit. */
const PAGE_LENGTH = 32 * 1024;

interface RestoreOptions {
  readonly driver: () => LoadDriver;
  readonly apps: () => AppObserver | undefined;
  readonly context: Pick<MetadataContext, "plan" | "registry" | "session" | "cluster" | "journal">;
  readonly record: (event: RunEvent) => void;
}

export class RestoreRecorder implements RestoreListener {
  readonly #options: RestoreOptions;
  /** Without it, leases, users and roles are not compared. */
  readonly #ledger: MetadataLedger | undefined;
  /** What the source listed. It was asked at `listedNs`, which is `since` in the ledger's time. */
  #source: { readonly listing: Listing; readonly listedNs: number; readonly since: number } | null = null;
  #savedNs = 0;
  #lostNs = 0;

  constructor(options: RestoreOptions) {
    this.#options = options;
    this.#ledger = hasOtherOperators(options.context) ? undefined : options.context.cluster.launched?.ledger;
  }

  readonly hasLostCluster = (): boolean => this.#lostNs > 0;

  async listSource(client: EtcdClient): Promise<void> {
    const ledger = this.#ledger;
    if (ledger === undefined) return;
    const listedNs = this.#nowNs();
    const since = ledger.now;
    this.#source = { listing: await readListing(client, this.#options.context.plan), listedNs, since };
  }

  saved(): void {
    this.#savedNs = this.#nowNs();
  }

  lost(downForNs: number): void {
    const { apps, record } = this.#options;
    this.#lostNs = this.#nowNs();
    record({ atNs: this.#lostNs, kind: "cluster-lost", sinceNs: this.#lostNs - downForNs });
    apps()?.clusterLost();
  }

  broke(reason: string): void {
    this.#options.record({ atNs: this.#nowNs(), kind: "harness-broke", reason });
  }

  async restored({ facts, lastRevision, downtimeNs, client, read }: RestoredCluster): Promise<void> {
    const { apps, record } = this.#options;
    const { keptRevision, bump, revision } = facts;
    const driver = this.#options.driver();
    const metadata = await this.#compareMetadata(client);
    for (const at of new Set([keptRevision + bump, revision])) await this.#recordKeys(at, read);
    this.#add(RESTORE_ENTRY, { ...facts, ...metadata, client: driver.recorder.addClient() });
    const lost = acknowledgedAfter(keptRevision, driver.recorder);
    const newest = lost.reduce((highest, each) => Math.max(highest, each), lastRevision);
    const lostRevisions = Math.max(0, newest - Math.max(1, keptRevision));
    record({
      atNs: this.#nowNs(),
      kind: "cluster-restored",
      revision,
      lostWrites: lost.length,
      lostRevisions,
      downtimeNs,
    });
    driver.restartAt(revision);
    await apps()?.clusterRestored(revision, client);
  }

  reconnected(): Promise<void> {
    return this.#options.driver().reconnected();
  }

  async #compareMetadata(client: EtcdClient): Promise<Pick<Restore, "metadata">> {
    const ledger = this.#ledger;
    if (ledger === undefined) return {};
    assert(this.#source !== null && this.#savedNs >= this.#source.listedNs, "the source is listed, and then saved");
    const { listing, listedNs, since } = this.#source;
    const restored = await readListing(client, this.#options.context.plan);
    const compared = compareListings(listing, restored, settledSince(ledger, since));
    return { metadata: { listedNs, savedNs: this.#savedNs, ...compared } };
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

  #nowNs(): number {
    return this.#options.context.journal.nowNs();
  }

  #add(name: string, data: Restore | RestoredPage): void {
    const { driver } = this.#options;
    if (!driver().recorder.custom(name, data, this.#lostNs, this.#nowNs()))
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
