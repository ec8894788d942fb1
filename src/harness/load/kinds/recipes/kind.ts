/** The workload `recipes`: settings, validation and setup. */
import { z } from "zod";
import { GrpcError } from "../../../../grpc/status.ts";
import { hasOperation } from "../../../plan/checks.ts";
import { duration } from "../../../plan/duration.ts";
import { LoadError, type WorkloadKind } from "../../kind.ts";
import { RecipeClient, type RecipePlan } from "./client.ts";
import { settle } from "./settle.ts";

const CLIENTS_MAX = 100;
const HOLD_MIN_MS = 10;
const TTL_MAX_MS = 60_000;

const settings: z.ZodType<RecipePlan> = z
  .strictObject({
    clients: z
      .int()
      .min(2)
      .max(CLIENTS_MAX)
      .describe("Number of clients. Every second one knows a single member, so it cannot fail over."),
    names: z.int().min(1).max(CLIENTS_MAX).default(1).describe("Number of locks, and of elections."),
    ttl: duration
      .refine((ms) => ms >= 1000 && ms <= TTL_MAX_MS && ms % 1000 === 0, {
        message: "must be whole seconds, 1s to 60s",
      })
      .prefault("3s")
      .describe("TTL of each client's session."),
    hold: duration
      .refine((ms) => ms >= HOLD_MIN_MS, { message: `must be at least ${HOLD_MIN_MS}ms` })
      .prefault("200ms")
      .describe("Mean time for which a lock, leadership or registration is held, and between transactions."),
  })
  .transform(({ clients, names, ttl, hold }) => ({ clients, names, ttlSeconds: ttl / 1000, holdMs: hold }));

export const RECIPES: WorkloadKind<RecipePlan> = {
  name: "recipes",
  description:
    "Applications on faultline's client library, which take locks, lead elections, register and discover a service, and run transactions.",
  settings,
  // It tests the client library rather than the store.
  ranges: { weight: 0 },
  requires: [
    "etcd-api",
    "lease.grant",
    "lease.keep-alive",
    "lease.revoke",
    "txn.compare-revisions",
    "txn.several-writes",
    "range.sort-target",
    "range.revision-filters",
    "watch.history",
  ],
  // In each turn, a client creates a key, writes under it, and deletes it.
  mostWrites: ({ clients, holdMs }, seconds) => (3 * clients * seconds * 1000) / holdMs,
  // Each client has one session.
  mostLeases: ({ clients }) => clients,
  validate(_, plan) {
    const message = "cannot be combined with `rewrite`, whose open-ended delete may remove the workload's keys";
    return hasOperation(plan, "rewrite") ? [{ path: ["recipes"], message }] : [];
  },
  async open(plan, context) {
    // Asking for a client makes the harness delete the workload's prefix from an external cluster.
    for (const { name } of context.members.slice(0, 1)) context.client(name);
    const clients = Array.from({ length: plan.clients }, (_, index) => new RecipeClient(index, plan, context));
    const close = (): void => {
      for (const client of clients) client.close();
    };
    try {
      await Promise.all(clients.map((client) => client.open()));
    } catch (error) {
      close();
      throw error instanceof GrpcError ? new LoadError(`the recipes workload cannot start: ${error.message}`) : error;
    }
    return {
      during: async (_, ended) => void (await Promise.all(clients.map((client) => client.run(ended)))),
      finish: () => settle(clients, plan, context),
      // The last registrations are still held, and would be recorded as lost when the prefix is deleted.
      cleanUp: async () => close(),
      close,
    };
  },
};
