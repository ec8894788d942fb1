/** The entries of the library, each in a program that imports the package by its name. */
import { type Call, type Case, word } from "../case.ts";
import { drawHistory, writeOwn } from "../inputs/histories.ts";
import { LOAD_SECONDS, loadPlan, widePlan } from "../inputs/plans.ts";
import { PREFIX, store } from "../inputs/store.ts";

/**
 * A program that calls `work` with the module and `input`, and must get true. Only the text of `work` reaches that
 * program, so it can use nothing of this file.
 */
function program<Input>(module: string, input: Input, work: (exports: never, input: Input) => unknown): Call {
  const result = `await (${work})(await import("${module}"), ${JSON.stringify(input)})`;
  return { args: [`console.log(${result});`], proof: /^true\n/ };
}

/** A case of the client `Etcd`, on a member with `size` keys if that is the unit. */
function withEtcd(
  variant: string,
  small: Case["small"],
  work: (etcd: never, size: number, input: never) => unknown,
): Case {
  return {
    name: `library Etcd: ${variant}`,
    small,
    async prepare(place, size) {
      const { endpoint } = await store(place, small?.[1] === "keys" ? size : 1);
      const input = { prefix: PREFIX, value: word(place.prng("value"), 200) };
      const open = `await using etcd = new Etcd({ endpoints: ["${endpoint}"], timeoutMs: 60_000 });`;
      const call = `console.log(await (${work})(etcd, ${size}, ${JSON.stringify(input)}));`;
      return { args: ['import { Etcd } from "faultline/client";', open, call], proof: /^true\n/ };
    },
  };
}

export const LIBRARY_CASES: readonly Case[] = [
  ...["faultline", "faultline/client", "faultline/client/txn"].map((module) => ({
    name: `library import ${module}`,
    prepare: () => program(module, null, (exports) => Object.keys(exports).length > 0),
  })),
  {
    name: "library loadPlan",
    small: [5, "phases"],
    prepare: (place, phases) =>
      program("faultline", widePlan(place, phases), async ({ loadPlan }, source) => {
        return (await loadPlan(source)).plan.faults.length === source.faults.length;
      }),
  },
  {
    name: "library run",
    small: [400, "requests/s"],
    least: 20,
    prepare: (place, rate) =>
      program("faultline", [loadPlan(place, rate), rate * LOAD_SECONDS], async ({ run }, [plan, requests]) => {
        const { status, samples } = await run(plan);
        return status !== "FAIL" && samples.total.requests.ok > 0.5 * requests;
      }),
  },
  {
    name: "library check",
    small: [20_000, "operations"],
    async prepare(place, size) {
      const history = await place.copy(`history-${size}`, (file) => writeOwn(file, drawHistory(place, size)));
      return program("faultline", history, async ({ check }, file) => (await check(file)).outcome.status === "PASS");
    },
  },
  {
    name: "library launchCluster",
    small: [2, "faults"],
    least: 0,
    prepare: (_, count) =>
      program("faultline", count, async ({ launchCluster }, faults) => {
        const cluster = await launchCluster();
        for (let i = 0; i < faults; i++) await (await cluster.partition("follower")).heal();
        const leader = await cluster.leader();
        await cluster.stop();
        return /^n\d$/.test(leader);
      }),
  },
  {
    name: "library EtcdClient",
    small: [1000, "requests"],
    async prepare(place, size) {
      const { endpoint } = await store(place);
      return program("faultline/client", [endpoint, size], async ({ EtcdClient }, [address, puts]) => {
        const client = new EtcdClient({ endpoints: [address], timeoutMs: 60_000 });
        // All at once, which is how a queue that grows shows its cost.
        const sent = Array.from({ length: puts }, (_, i) => client.kv.put({ key: `key-${i}`, value: "value" }));
        const revisions = new Set((await Promise.all(sent)).map(({ header }) => header.revision));
        client.close();
        return revisions.size === puts;
      });
    },
  },
  withEtcd("list", [10_000, "keys"], async (etcd, keys, { prefix }) => (await etcd.list(prefix)).length === keys),
  withEtcd("mirror", [10_000, "keys"], async (etcd, keys, { prefix }) => (await etcd.mirror(prefix)).size === keys),
  withEtcd("watch", [10_000, "keys"], async (etcd, keys, { prefix }) => {
    for await (const _ of etcd.watch({ prefix, fromRevision: 1 })) if (--keys === 0) return true;
  }),
  withEtcd("many watches", [500, "watches"], async (etcd, count) => {
    const watches = Array.from({ length: count }, () => etcd.watch({ key: "key" }));
    await Promise.all(watches.map(({ ready }) => ready));
    await etcd.put("key", "value");
    const events = await Promise.all(watches.map((watch) => watch[Symbol.asyncIterator]().next()));
    return events.every(({ value }) => value.key === "key");
  }),
  withEtcd("transact", [50, "transactions"], async (etcd, count, { value }) => {
    for (let i = 0; i < count; i++)
      await etcd.transact(async (tx) => tx.put("log", `${await tx.get("log")}`.length + value));
    return (await etcd.entry("log")).version === count;
  }),
  withEtcd("lock", [20, "contenders"], async (etcd, count) => {
    const sessions = await Promise.all(Array.from({ length: count }, () => etcd.session()));
    const fences = await Promise.all(sessions.map((session) => session.lock("name", async ({ fence }) => fence)));
    return new Set(fences).size === count;
  }),
  withEtcd("discover", [100, "instances"], async (etcd, count) => {
    const [session, service] = [await etcd.session(), await etcd.discover("web")];
    const isComplete = new Promise((resolve) =>
      service.onChange(() => service.addresses.length === count && resolve(true)),
    );
    await Promise.all(Array.from({ length: count }, (_, i) => session.register("web", `127.0.0.1:${1024 + i}`)));
    return await isComplete;
  }),
];
