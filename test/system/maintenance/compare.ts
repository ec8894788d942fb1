/** Checks a member's state (watch history, ranges, hash, leases) and saved snapshots against the model. */
import { writeFile } from "node:fs/promises";
import type { EtcdClient } from "../../../src/client/client.ts";
import { nodeClock } from "../../../src/env/node/clock.ts";
import { readBackup } from "../../../src/etcd/backup/file.ts";
import { KEY_BUCKET, readChange } from "../../../src/etcd/mvcc/storage.ts";
import type { KeyValue } from "../../../src/proto/gen/mvccpb.ts";
import { eventually } from "../../support/etcd-server.ts";
import { type Model, Violation } from "./model.ts";

const EVERYTHING = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) } as const;

/** Reads one member's history from the model's revision up to `revision`, and feeds it to the model. */
export async function observeHistory(model: Model, client: EtcdClient, revision: number): Promise<void> {
  const from = model.revision + 1;
  if (revision < model.revision) throw new Violation(`the revision went back from ${model.revision} to ${revision}`);
  if (revision < from) return model.caughtUp();
  const changes = await historyOf(client, from, revision);
  for (let at = from; at <= revision; at++) model.observe(at, changes.get(at) ?? [], nodeClock.monotonicMs());
  model.caughtUp();
}

/** Returns the changes in [from, to] by revision. Deletions have version 0. */
async function historyOf(client: EtcdClient, from: number, to: number): Promise<ReadonlyMap<number, KeyValue[]>> {
  const changes = new Map<number, KeyValue[]>();
  let last = 0;
  let closeReason: string | null = null;
  const watching = client.watch.watch(
    { ...EVERYTHING, startRevision: from },
    {
      events(events) {
        for (const { kv } of events) {
          if (kv === null) continue;
          last = kv.modRevision;
          if (last <= to) changes.set(last, [...(changes.get(last) ?? []), kv]);
        }
      },
      closed: (error) => {
        closeReason = error?.message ?? null;
      },
    },
  );
  await eventually(
    () => last >= to || closeReason !== null,
    () => `watch events of revisions ${from} to ${to} (received up to ${last})`,
  );
  watching.cancel();
  if (closeReason !== null) throw new Violation(`the watch from revision ${from} failed: ${closeReason}`);
  return changes;
}

/**
 * Checks a member's keys at the current and at one older revision, its hash and its leases. `position` selects the
 * older revision (see `Step.readPositions`). `expected` is the model's hash, passed in because it is slow to compute
 * and the same for all members. Throws Violation.
 */
export async function compareMember(
  model: Model,
  client: EtcdClient,
  position: number,
  expected: number,
): Promise<void> {
  const { revision, compacted } = model;
  const serializable = true;
  await waitForRevision(client, revision);
  const first = Math.max(1, compacted);
  for (const at of [revision, first + Math.floor(position * (revision - first))]) {
    const { kvs } = await client.kv.range({ ...EVERYTHING, revision: at, serializable });
    model.expectKeys(at, kvs);
  }
  const { hash, compactRevision } = await client.maintenance.hashKv({ revision });
  if (hash !== expected || compactRevision !== compacted)
    throw new Violation(
      `HashKV is ${hash} compacted at ${compactRevision}, expected ${expected} compacted at ${compacted}`,
    );
  const { leases } = await client.lease.list();
  model.expectLeases(
    leases.map(({ id }) => Number(id)),
    nodeClock.monotonicMs(),
  );
}

/** Waits until the member has applied `revision`. */
export async function waitForRevision(client: EtcdClient, revision: number): Promise<void> {
  await eventually(async () => {
    const { header } = await client.kv.range({ ...EVERYTHING, countOnly: true, serializable: true });
    return (header?.revision ?? 0) >= revision;
  }, `the member reaches revision ${revision}`);
}

export async function saveSnapshot(client: EtcdClient, path: string): Promise<void> {
  const pieces: Uint8Array[] = [];
  await client.maintenance.snapshot(async (bytes) => void pieces.push(Uint8Array.from(bytes)));
  await writeFile(path, Buffer.concat(pieces));
}

/**
 * Checks that a snapshot is at revision `from` or later and holds exactly the keys of its revision. Throws Violation.
 */
export async function compareSnapshot(model: Model, path: string, from: number): Promise<void> {
  const keys = new Map<string, KeyValue>();
  // A store without any change is at revision 1.
  let revision = 1;
  await readBackup(path, "required", async ({ contents }) => {
    for await (const rows of contents.rows(KEY_BUCKET)) {
      for (const row of rows) {
        const change = readChange(row);
        const name = Buffer.from(change.key).toString();
        revision = change.modRevision;
        if (change.version === 0) keys.delete(name);
        else keys.set(name, change);
      }
    }
  });
  if (revision < from) throw new Violation(`it ends at revision ${revision}, but revision ${from} preceded it`);
  model.expectKeys(revision, [...keys.values()]);
}
