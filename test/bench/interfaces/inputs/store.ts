/** Starts members of etcd-ts, and fills them with keys of a drawn shape. */
import { cpSync } from "node:fs";
import { EtcdClient } from "../../../../src/client/node.ts";
import { op } from "../../../../src/client/txn.ts";
import { freePorts, ServerProcess } from "../../../support/etcd-server.ts";
import { between, type Place, times, word } from "../case.ts";

export const PREFIX = "keys/";
/** The key that is written last, and sorts last. */
export const LAST_KEY = `${PREFIX}~last`;
const PUTS_PER_TRANSACTION = 100;

export interface Store {
  readonly endpoint: string;
  readonly client: EtcdClient;
}

/** The data directory of a stopped member with this many keys, whose log still has all of their writes. */
export function dataDirectory(place: Place, keys: number): Promise<string> {
  return place.copy(`data-${keys}`, async (folder) => {
    const { server, client } = await start(place, null);
    const prng = place.prng("keys");
    const [folders, valueBytes] = [times(20, () => word(prng, between(prng, 3, 30))), between(prng, 100, 400)];
    for (let first = 1; first < keys; first += PUTS_PER_TRANSACTION) {
      const value = word(prng, valueBytes);
      const put = (i: number) => op.put({ key: `${PREFIX}${prng.pick(folders)}/${first + i}`, value });
      await client.kv.txn({ success: times(Math.min(PUTS_PER_TRANSACTION, keys - first), put) });
    }
    await client.kv.put({ key: LAST_KEY, value: "last" });
    await server.kill("SIGTERM");
    cpSync(server.dataDirectory, folder, { recursive: true });
  });
}

/** A running member with this many keys, which `place` stops. */
export async function store(place: Place, keys = 1): Promise<Store> {
  const { server, client } = await start(place, place.path(await dataDirectory(place, keys)));
  return { endpoint: server.endpoint, client };
}

async function start(place: Place, data: string | null): Promise<{ server: ServerProcess; client: EtcdClient }> {
  const [clientPort, peerPort] = await freePorts(place, 2);
  const server = new ServerProcess(place, { clientPort, peerPort, folder: place.folder, flags: ["--bcrypt-cost=4"] });
  if (data !== null) cpSync(data, server.dataDirectory, { recursive: true });
  server.start();
  await server.ready();
  const client = new EtcdClient({ endpoints: [server.endpoint], timeoutMs: 60_000 });
  place.after(async () => client.close());
  return { server, client };
}
