/** The `lock` and `elect` commands. Both hold until the program is interrupted or its lease is lost. */
import { Command } from "commander";
import type { EtcdClient } from "../client/client.ts";
import { RangeResponse } from "../proto/gen/etcdserverpb.ts";
import type { AddCommand } from "./command.ts";
import type { Context } from "./context.ts";
import { badArguments, CommandError, ExitCode } from "./errors.ts";
import { print, printRange } from "./print.ts";
import { bytesOf, parseInteger } from "./text.ts";

/** The lease TTL for `elect`, as in Go's etcdctl. */
const SESSION_SECONDS = 60;

export function addConcurrencyCommands(program: Command, add: AddCommand): void {
  const lockCommand = new Command("lock")
    .description("Acquires a named lock")
    .argument("[arguments...]", "<lockname> [exec-command arg1 arg2 ...]")
    .option("--ttl <seconds>", "timeout for session", "10");
  const electCommand = new Command("elect")
    .description("Observes and participates in leader election")
    .argument("[arguments...]", "<election-name> [proposal]")
    .option("-l, --listen", "observation mode");
  add(program, lockCommand, lock);
  add(program, electCommand, elect);
}

async function lock(context: Context, args: readonly string[], options: { ttl: string }): Promise<void> {
  const [name, ...command] = args;
  if (name === undefined) throw badArguments("lock takes a lock name argument and an optional command to execute");
  const session = await Session.begin(context, parseInteger(options.ttl, "ttl"));
  await session.during(async ({ locks, kv }) => {
    const { key, header } = await session.unlessEnded(locks.lock(bytesOf(name), session.lease));
    if (command.length > 0) {
      const variables = { ETCD_LOCK_KEY: Buffer.from(key).toString(), ETCD_LOCK_REV: String(header?.revision ?? 0) };
      let isRunning = true;
      // If the lease is lost, only warn: as in Go's etcdctl, the child command keeps running and determines the exit
      // code.
      session.interrupted.catch(() => {
        if (isRunning) context.world.error("Warning: session expired: the command keeps running without the lock");
      });
      const code = await context.world.run(command, variables);
      isRunning = false;
      if (code !== 0) throw new CommandError(code, `exit status ${code}`);
      return;
    }
    print(context, RangeResponse, await kv.range({ key }), printRange);
    await session.interrupted;
  });
}

async function elect(context: Context, args: readonly string[], { listen }: { listen: boolean }): Promise<void> {
  const [name, proposal] = args;
  if (name === undefined || args.length > 2)
    throw badArguments("elect takes one election name argument and an optional proposal argument");
  if (proposal === undefined) {
    if (!listen) throw badArguments("no proposal argument but -l not set");
    return observe(context, name);
  }
  if (listen) throw badArguments("proposal given but -l is set");
  const session = await Session.begin(context, SESSION_SECONDS);
  await session.during(async ({ elections, kv }) => {
    const campaign = elections.campaign(bytesOf(name), session.lease, bytesOf(proposal));
    const { leader } = await session.unlessEnded(campaign);
    print(context, RangeResponse, await kv.range({ key: leader?.key ?? new Uint8Array(0) }), printRange);
    await session.interrupted;
  });
}

async function observe(context: Context, name: string): Promise<void> {
  const { elections } = context.client();
  await new Promise<void>((resolve, reject) => {
    const observing = elections.observe(bytesOf(name), {
      leader: ({ header, kv }) => {
        if (kv !== null) print(context, RangeResponse, RangeResponse.create({ header, kvs: [kv] }), printRange);
      },
      closed: (error) => (error === null ? resolve() : reject(error)),
    });
    void context.world.whenInterrupted().then(() => observing.cancel());
  });
}

/** A lease that is kept alive while a command runs. Revoking it removes the command's key from the wait queue. */
class Session {
  readonly lease: bigint;
  /** Resolves when the program is interrupted, and rejects when the lease is lost. */
  readonly interrupted: Promise<void>;
  readonly #client: EtcdClient;

  private constructor(client: EtcdClient, lease: bigint, interrupted: Promise<void>) {
    this.#client = client;
    this.lease = lease;
    this.interrupted = interrupted;
    // Avoid an unhandled rejection if the lease is lost before anything awaits this.
    interrupted.catch(() => {});
  }

  static async begin(context: Context, ttl: number): Promise<Session> {
    const client = context.client();
    // Listen before the grant, so that a signal during it still leads to the revocation.
    const signalled = context.world.whenInterrupted();
    const granted = await client.lease.grant({ ttl });
    const interrupted = new Promise<void>((resolve, reject) => {
      const lost = (): void => reject(new CommandError(ExitCode.ERROR, "session expired"));
      client.lease.keepAlive(granted.id, { lost }, granted.ttl);
      void signalled.then(resolve);
    });
    return new Session(client, granted.id, interrupted);
  }

  async during(work: (client: EtcdClient) => Promise<void>): Promise<void> {
    try {
      await work(this.#client);
    } finally {
      await this.#client.lease.revoke(this.lease).catch(() => {});
    }
  }

  async unlessEnded<Result>(waiting: Promise<Result>): Promise<Result> {
    const over = this.interrupted.then(() => {
      throw new CommandError(ExitCode.ERROR, "context canceled");
    });
    return Promise.race([waiting, over]);
  }
}
