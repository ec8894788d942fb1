/** The workload `locks`: settings, validation and setup. */
import { z } from "zod";
import { hasOperation } from "../../plan/checks.ts";
import { duration } from "../../plan/duration.ts";
import type { WorkloadKind } from "../kind.ts";
import { type LockPlan, Locks, lockName } from "../locks.ts";

const CLIENTS_MAX = 1000;
const HOLD_MIN_MS = 10;
/** Bounds how long a lock that could not be released stays in an external cluster. */
const TTL_MAX_MS = 60_000;

const settings: z.ZodType<LockPlan> = z
  .strictObject({
    clients: z.int().min(1).max(CLIENTS_MAX).describe("Number of clients that compete for the locks."),
    names: z.int().min(1).max(CLIENTS_MAX).default(1).describe("Number of locks. Each attempt picks one at random."),
    ttl: duration
      .refine((ms) => ms >= 1000 && ms <= TTL_MAX_MS && ms % 1000 === 0, {
        message: "must be whole seconds, 1s to 60s",
      })
      .prefault("2s")
      .describe("TTL of the lease that is granted for each attempt."),
    hold: duration
      .refine((ms) => ms >= HOLD_MIN_MS, { message: `must be at least ${HOLD_MIN_MS}ms` })
      .prefault("200ms")
      .describe("Mean time for which a lock is held (uniformly distributed)."),
  })
  .transform(({ clients, names, ttl, hold }) => ({ clients, names, ttlSeconds: ttl / 1000, holdMs: hold }));

export const LOCKS: WorkloadKind<LockPlan> = {
  name: "locks",
  description:
    "Clients that repeatedly acquire, hold and release locks through etcd's Lock service. A quarter of the attempts send no keepalives, so their lease can expire.",
  settings,
  validate(_, plan) {
    const { prefix } = plan.keys;
    const message = `overlaps the locks' keys, such as ${lockName(prefix, 0)}; choose another prefix`;
    return [
      ...(lockName(prefix, 0).startsWith(prefix) ? [{ path: ["keys", "prefix"], message }] : []),
      ...(hasOperation(plan, "rewrite")
        ? [
            {
              path: ["locks"],
              message: "cannot be combined with `rewrite`, whose open-ended delete may remove the locks' keys",
            },
          ]
        : []),
    ];
  },
  async open(plan, context) {
    const locks = new Locks(plan, context);
    return { during: (_, ended) => locks.run(ended), close: () => locks.close() };
  },
};
