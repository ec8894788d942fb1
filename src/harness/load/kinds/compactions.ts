/** The workload `compactions`: a client that compacts at random intervals. */

import { z } from "zod";
import { KV } from "../../../proto/gen/rpc.ts";
import { COMPACTION } from "../../model/activities.ts";
import { duration } from "../../plan/duration.ts";
import { compact } from "../compact.ts";
import type { LoadMember, WorkloadContext, WorkloadKind } from "../kind.ts";
import { Link } from "../link.ts";
import { Pauses } from "../pause.ts";

interface Compactions {
  readonly everyMs: number;
}

const EVERY_MIN_MS = 10;

const settings: z.ZodType<Compactions> = z
  .strictObject({
    every: duration
      .refine((ms) => ms >= EVERY_MIN_MS, { message: `must be at least ${EVERY_MIN_MS}ms` })
      .describe("Mean interval between compactions (exponentially distributed)."),
  })
  .transform(({ every }) => ({ everyMs: every }));

/**
 * Unlike the fault `compact`, this waits neither for the physical compaction nor for hashes, so that reads, watches and
 * crashes hit members while they are still compacting.
 */
export const COMPACTIONS: WorkloadKind<Compactions> = {
  name: "compactions",
  description: "A client that repeatedly compacts up to the latest observed change, through each member in turn.",
  settings,
  ranges: {
    weight: 2.5,
    settings: (draw) => ({ every: draw.duration(20, 1000) }),
    activities: [
      {
        name: COMPACTION,
        settings: (draw) => ({ every: draw.duration(20, 200) }),
        flags: { "compaction-batch-limit": 1 },
      },
    ],
  },
  // A compaction affects all keys in the store, not only the run's.
  requires: ["own-cluster", "compact.keeps"],
  recordsAllWrites: true,
  compacts: true,
  mostWrites: () => 0,
  async open({ everyMs }, context) {
    const compactor = new Compactor(everyMs, context);
    return {
      during: (_, ended) => compactor.run(ended),
      restartAt: (revision) => compactor.restartAt(revision),
      close: () => compactor.close(),
    };
  },
};

class Compactor {
  readonly #everyMs: number;
  readonly #context: WorkloadContext;
  readonly #links: readonly Link[];
  #compacted = 0;

  constructor(everyMs: number, context: WorkloadContext) {
    this.#everyMs = everyMs;
    this.#context = context;
    this.#links = context.members.map(({ address, scheme = "http" }) => {
      return new Link({ ...context, address, scheme, prng: context.prng.fork(), login: context.operator });
    });
  }

  async run(ended: AbortSignal): Promise<void> {
    const pauses = new Pauses(this.#context.clock, ended);
    for (let turn = 0; !ended.aborted; turn++) {
      await pauses.wait(this.#context.prng.exponential(this.#everyMs));
      const index = turn % this.#links.length;
      const { newestChange } = this.#context.kv;
      if (!ended.aborted && newestChange > this.#compacted) await this.#compact(index, newestChange);
    }
  }

  restartAt(revision: number): void {
    this.#compacted = revision;
  }

  close(): void {
    for (const link of this.#links) link.close();
  }

  async #compact(index: number, revision: number): Promise<void> {
    const connection = this.#links[index]?.connectionFor(KV.Compact) ?? null;
    const { name } = this.#context.members[index] as LoadMember;
    if (connection !== null && (await compact(connection, name, revision, this.#context))) this.#compacted = revision;
  }
}
