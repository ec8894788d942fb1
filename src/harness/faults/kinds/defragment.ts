import { z } from "zod";
import { duration } from "../../plan/duration.ts";
import type { FaultKind } from "../fault.ts";
import { compareHashes } from "../members/hashes.ts";
import { Operator, type Repeated } from "../members/operator.ts";

interface Defragment extends Repeated {
  readonly together?: number | undefined;
}

const settings: z.ZodType<Defragment> = z
  .strictObject({
    every: duration.prefault("1s"),
    together: z
      .int()
      .min(1)
      .max(64)
      .meta({
        examples: [1, 3],
        description:
          "All members are asked at the same time instead, each so many times, as by jobs that do not know of each other.",
      })
      .optional(),
  })
  .transform(({ every, ...rest }) => ({ everyMs: every, ...rest }));

/** Go etcd answers nobody while it rewrites its file. */
export const DEFRAGMENT: FaultKind<Defragment> = {
  name: "defragment",
  description: "Has one member after the other rewrite its data file, and compares their hashes each time.",
  settings,
  minMembers: () => 1,
  async inject({ everyMs, together }, context) {
    const operator = new Operator(context);
    let freedBytes = 0;
    const defragment = async (member: string): Promise<void> => {
      const { maintenance } = operator.at(member);
      const before = await maintenance.status();
      await allOf(Array.from({ length: together ?? 1 }, () => maintenance.defragment({ timeoutMs: 60_000 })));
      const after = await maintenance.status();
      freedBytes += Math.max(0, Number(before.dbSize) - Number(after.dbSize));
      context.metric({ name: "freed", value: freedBytes, unit: "bytes" });
    };
    const description =
      together === undefined
        ? `a member is defragmented every ${everyMs} ms, each in its turn`
        : `all members are defragmented together every ${everyMs} ms`;
    return operator.keepDoing("defragmentation", everyMs, description, async (member) => {
      const members = together === undefined ? [member] : context.cluster.members.map(({ name }) => name);
      await allOf(members.map(defragment));
      await compareHashes(context);
    });
  },
};

/** Rejects only once all have ended: while one member is down, requests must not pile up at the others. */
async function allOf(requests: readonly Promise<unknown>[]): Promise<void> {
  await Promise.allSettled(requests);
  await Promise.all(requests);
}
