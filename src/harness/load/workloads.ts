/** Opens, runs and closes the workloads that a plan enables, and owns the clients that they request. */

import { authority } from "../../base/authority.ts";
import { prefixEnd } from "../../base/bytes.ts";
import { EtcdClient } from "../../client/client.ts";
import type { RecoveryFailure } from "../model/account.ts";
import { settingsOf } from "../plan/workloads.ts";
import { Accountant } from "./account/accountant.ts";
import { accountedBy } from "./account/channel.ts";
import type { FailedRead } from "./account/failed-reads.ts";
import { WORKLOAD_KINDS } from "./catalogue.ts";
import type { LoadMember, ShapeProbes, Workload, WorkloadContext, WorkloadKind } from "./kind.ts";
import type { LoadOptions } from "./options.ts";

/** The part of a workload's context that the driver supplies. */
export type DriverContext = Omit<WorkloadContext, "client" | "keyPrefix" | "accountant"> &
  Pick<LoadOptions, "writeBudget">;

/** A prefix of the workload's own that is neither inside `runPrefix` nor contains it. Both start with `root`. */
export function workloadPrefix(workload: string, runPrefix: string, root = ""): string {
  const rest = runPrefix.slice(root.length);
  return `${root}${rest.startsWith("~") ? "_" : "~"}${workload}/${rest}`;
}

export class Workloads {
  readonly #opened: Workload[] = [];
  readonly #accountants: Accountant[] = [];
  readonly #clients: EtcdClient[] = [];
  /** The first client of each workload that asked for one, by that workload's key prefix. */
  readonly #prefixes = new Map<string, EtcdClient>();

  /** Opens each of `kinds` that `plan` enables. Rejects as their `open` does; the caller then calls `close`. */
  async open(
    plan: Readonly<Record<string, unknown>>,
    kinds: readonly WorkloadKind[],
    sharedContext: () => DriverContext,
  ): Promise<void> {
    for (const kind of kinds) {
      const settings = settingsOf(plan, kind);
      if (settings === null) continue;
      const given = sharedContext();
      const accountant = new Accountant({
        ...given,
        account: given.recorder.account,
        workload: kind.name,
        readDeadlineMs: kind.readDeadlineMs?.(settings),
        mayProvokeErrors: !WORKLOAD_KINDS.includes(kind),
      });
      this.#accountants.push(accountant);
      const shared = { ...given, accountant };
      const keyPrefix = workloadPrefix(kind.name, shared.keys.prefix, shared.rootPrefix);
      const clients = new Map<LoadMember, EtcdClient>();
      // A workload may still use the name of a member that has been removed since.
      const initial = new Map(shared.members.map((member) => [member.name, member]));
      const client = (name: string): EtcdClient => {
        const member = initial.get(name) ?? shared.members.find((each) => each.name === name);
        if (member === undefined)
          throw new Error(`no member is named ${name}; the members are ${[...initial.keys()].join(", ")}`);
        const found = clients.get(member) ?? this.#connect(member, shared);
        clients.set(member, found);
        if (!this.#prefixes.has(keyPrefix)) this.#prefixes.set(keyPrefix, found);
        return found;
      };
      this.#opened.push(await kind.open(settings, { ...shared, keyPrefix, client }));
    }
  }

  async during(phase: number, ended: AbortSignal): Promise<void> {
    await Promise.all(this.#opened.map((workload) => workload.during?.(phase, ended)));
  }

  restartAt(revision: number): void {
    for (const workload of this.#opened) workload.restartAt?.(revision);
  }

  async finish(): Promise<void> {
    for (const workload of this.#opened) await workload.finish?.();
  }

  outstanding(): readonly RecoveryFailure[] {
    return this.#opened.flatMap((workload) => workload.outstanding?.() ?? []);
  }

  get failedReads(): readonly FailedRead[] {
    return this.#accountants.flatMap(({ failedReads }) => failedReads);
  }

  get probes(): ShapeProbes {
    return Object.assign({}, ...this.#opened.map(({ probes }) => probes));
  }

  /** Removes the workloads' keys from an external cluster. Resolves with the prefixes that could not be deleted. */
  async cleanUp(): Promise<readonly string[]> {
    for (const workload of this.#opened) await workload.cleanUp?.();
    const left: string[] = [];
    for (const [key, client] of this.#prefixes)
      await client.kv
        .deleteRange({ key, rangeEnd: prefixEnd(new TextEncoder().encode(key)) })
        .catch(() => left.push(key));
    return left;
  }

  close(): void {
    for (const workload of this.#opened) workload.close?.();
    for (const client of this.#clients) client.close();
  }

  #connect(member: LoadMember, context: Omit<WorkloadContext, "client" | "keyPrefix">): EtcdClient {
    const { network, clock, prng, deadlineMs, login, accountant, canceller } = context;
    const { host, port } = member.address;
    const client = new EtcdClient({
      endpoints: [`${member.scheme ?? "http"}://${authority(host, port)}`],
      network,
      secureNetwork: network,
      clock,
      prng: prng.fork(),
      timeoutMs: deadlineMs,
      pinned: true,
      user: login,
      ...accountedBy(accountant, canceller),
    });
    this.#clients.push(client);
    return client;
  }
}
