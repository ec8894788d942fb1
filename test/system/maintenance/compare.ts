/** What a member holds, through all its ways to be read, and what a saved snapshot holds: against the model. */
import { writeFile } from "node:fs/promises";
import type { EtcdClient } from "../../../src/client/client.ts";
import { nodeClock } from "../../../src/env/node/clock.ts";
import { readBackup } from "../../../src/etcd/backup/file.ts";
import { KEY_BUCKET, readChange } from "../../../src/etcd/mvcc/storage.ts";
import type { KeyValue } from "../../../src/proto/gen/mvccpb.ts";
import { eventually } from "../../support/etcd-server.ts";
import { Loss, type Model } from "./model.ts";

const EVERYTHING = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) } as const;

/** Lets the model learn what one member tells of the history from where it is to a revision. */
export async function learn(model: Model, client: EtcdClient, revision: number): Promise<void> {
  const from = model.revision + 1;
  if (revision < model.revision) throw new Loss(`the cluster is at revision ${revision}, and was at ${model.revision}`);
  if (revision < from) return model.learned();
  const changes = await historyOf(client, from, revision);
  for (let at = from; at <= revision; at++) model.learn(at, changes.get(at) ?? [], nodeClock.monotonicMs());
  model.learned();
}

/** By revision; of a deletion the version is 0. */
async function historyOf(client: EtcdClient, from: number, to: number): Promise<ReadonlyMap<number, KeyValue[]>> {
  const changes = new Map<number, KeyValue[]>();
  let last = 0;
  let why: string | null = null;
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
        why = error?.message ?? null;
      },
    },
  );
  await eventually(
    () => last >= to || why !== null,
    () => `the history from ${from} to ${to}: it came up to ${last}`,
  );
  watching.cancel();
  if (why !== null) throw new Loss(`the history from ${from} is refused: ${why}`);
  return changes;
}

/**
 * Keys now and at one older revision, the hash of all that is kept, leases. `look`: see Moment; `expected`: the model's
 * hash, which is the same for everybody and takes its time. Throws Loss.
 */
export async function compareMember(model: Model, client: EtcdClient, look: number, expected: number): Promise<void> {
  const { revision, compacted } = model;
  const serializable = true;
  await reached(client, revision);
  const first = Math.max(1, compacted);
  for (const at of [revision, first + Math.floor(look * (revision - first))]) {
    const { kvs } = await client.kv.range({ ...EVERYTHING, revision: at, serializable });
    model.expectKeys(at, kvs);
  }
  const { hash, compactRevision } = await client.maintenance.hashKv({ revision });
  if (hash !== expected || compactRevision !== compacted)
    throw new Loss(`HashKV is ${hash} compacted at ${compactRevision} and not ${expected} compacted at ${compacted}`);
  const { leases } = await client.lease.list();
  model.expectLeases(
    leases.map(({ id }) => Number(id)),
    nodeClock.monotonicMs(),
  );
}

/** Resolves when the member itself has applied it. */
export async function reached(client: EtcdClient, revision: number): Promise<void> {
  await eventually(async () => {
    const { header } = await client.kv.range({ ...EVERYTHING, countOnly: true, serializable: true });
    return (header?.revision ?? 0) >= revision;
  }, `it is at revision ${revision}`);
}

export async function saveSnapshot(client: EtcdClient, path: string): Promise<void> {
  const pieces: Uint8Array[] = [];
  await client.maintenance.snapshot(async (bytes) => void pieces.push(Uint8Array.from(bytes)));
  await writeFile(path, Buffer.concat(pieces));
}

/** It must hold all keys as of a revision from the one on that its member was at. Throws Loss. */
export async function compareSnapshot(model: Model, path: string, from: number): Promise<void> {
  const keys = new Map<string, KeyValue>();
  let revision = 0;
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
  if (revision < from) throw new Loss(`it ends at revision ${revision}, and ${from} was there before`);
  model.expectKeys(revision, [...keys.values()]);
}
