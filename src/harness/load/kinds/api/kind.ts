/** The workload `api`: settings, validation, and the checks that apply to it. */

import { z } from "zod";
import { isExternal, type Plan } from "../../../model/plan.ts";
import { offers } from "../../../model/store-traits.ts";
import { hasOperation } from "../../../plan/checks.ts";
import { duration } from "../../../plan/duration.ts";
import type { ValidationError } from "../../../plan/text.ts";
import type { WorkloadKind } from "../../kind.ts";
import type { StepKind } from "./plan.ts";
import { type ApiPlan, createsKeys, DEFAULT_MIX, hasStep, PROBES_PER_SECOND, STEP_KINDS, STEP_ROWS } from "./plan.ts";
import { ApiWorkload } from "./workload.ts";

const CLIENTS_MAX = 100;
const RATE_MAX = 10_000;
/** What the recorder counts for an average call of the default mix. */
const CALL_BYTES = 1600;
/** The size of an average history entry of `permissions`. */
const ATTEMPT_BYTES = 350;
/** Every response is recorded in full, so the key space is small. */
const KEYS_MAX = 100;
/** Bounds how long a lease that could not be revoked stays in an external cluster. */
const TTL_MAX_MS = 60_000;

const settings: z.ZodType<ApiPlan> = z
  .strictObject({
    clients: z
      .int()
      .min(1)
      .max(CLIENTS_MAX)
      .default(6)
      .describe("Number of clients, assigned to the members round-robin. Each has one request in flight at most."),
    ratePerSecond: z
      .number()
      .min(1)
      .max(RATE_MAX)
      .default(200)
      .describe("Steps per second of all clients together, if responses are fast enough."),
    keys: z.int().min(1).max(KEYS_MAX).default(12).describe("Number of keys that random requests write."),
    mix: z
      .partialRecord(z.enum(STEP_KINDS), z.number().nonnegative())
      .refine((mix) => hasStep(mix, ...STEP_KINDS), { message: "needs at least one weight above 0" })
      .default(DEFAULT_MIX)
      .describe("Relative weight of each kind of step."),
    leaseTtl: duration
      .refine((ms) => ms <= TTL_MAX_MS && ms % 1000 === 0, { message: "must be whole seconds, 1s to 60s" })
      .prefault("6s")
      .describe("TTL of the leases that are kept alive or revoked."),
    watchAll: z
      .boolean()
      .default(true)
      .describe("Whether each member has a watch of all the workload's keys, which reveals writes of unknown outcome."),
    permissions: z
      .enum(["fixed", "changing"])
      .optional()
      .describe(
        "Adds a user with rights on part of the keys, and a client without a login; the check `auth` predicts each denial. With `changing`, rights are granted and withdrawn meanwhile. Needs `clients.users`.",
      ),
    edgeValues: z
      .boolean()
      .optional()
      .describe(
        "Whether requests also have 0, -1 and the maximum as limits, revisions, operands and TTLs, negative lease ids, and empty or inverted ranges. Not for external clusters.",
      ),
    gateway: z
      .boolean()
      .optional()
      .describe(
        "Whether the clients send their requests through the JSON gateway. Watches and keepalives stay on gRPC.",
      ),
  })
  .transform(({ leaseTtl, ...rest }) => ({ ...rest, leaseTtlMs: leaseTtl }));

export const API: WorkloadKind<ApiPlan> = {
  name: "api",
  description:
    "Clients that send random requests from the whole KV, lease and watch API to a few keys of their own, and record every field of every response.",
  settings,
  recordsPerSecond({ ratePerSecond, permissions }) {
    if (permissions === undefined) return { callBytes: ratePerSecond * CALL_BYTES };
    const callBytes = (ratePerSecond + PROBES_PER_SECOND) * CALL_BYTES;
    return { callBytes, customBytes: PROBES_PER_SECOND * ATTEMPT_BYTES };
  },
  // A transaction may write several keys, but other requests write none.
  mostWrites: ({ ratePerSecond }, seconds) => ratePerSecond * seconds,
  ranges: {
    weight: 1.5,
    settings(draw) {
      const isAvoided = (kind: StepKind): boolean =>
        (kind === "watch-progress" && draw.avoids("progress-overtakes-events")) ||
        (kind === "watch-past" && draw.avoids("watch-start-revision"));
      const offered = STEP_KINDS.filter((kind) => offers(draw.plan.target, STEP_ROWS[kind]));
      const kinds = offered.filter((kind) => kind === "put" || (!isAvoided(kind) && draw.chance(0.5)));
      // Members that skip a transaction's reads also skip their authorization, and so diverge.
      const permissionsShare = draw.excludes("permission-holes") || draw.excludes("compacted-read-in-txn") ? 0 : 0.8;
      const permissions = draw.pick(["fixed", "changing", "changing"]);
      return {
        clients: draw.scaled(1, 20),
        ratePerSecond: draw.scaled(5, 600),
        keys: draw.count(1, 40, KEYS_MAX),
        mix: Object.fromEntries(kinds.map((kind) => [kind, DEFAULT_MIX[kind] * draw.integer(1, 4)])),
        leaseTtl: draw.leaseTtl(),
        watchAll: draw.chance(0.8),
        ...draw.sometimes({ permissions }, draw.plan.clients.users ? permissionsShare : 0),
        ...draw.sometimes({ edgeValues: true }, draw.excludes("negative-numbers") ? 0 : 0.4),
      };
    },
  },
  requires: ["etcd-api"],
  requiresWith: ({ mix }) => STEP_KINDS.flatMap((kind) => (hasStep(mix, kind) ? STEP_ROWS[kind] : [])),
  narrowedTo({ mix }, store) {
    const kept = STEP_KINDS.filter((kind) => hasStep(mix, kind) && offers(store, STEP_ROWS[kind]));
    const narrowed = Object.fromEntries(kept.map((kind) => [kind, mix[kind]]));
    return createsKeys(narrowed) ? { mix: narrowed } : null;
  },
  recordsAllWrites: true,
  validate,
  exercises: ({ mix, watchAll }) => [
    "linearizable",
    "lists",
    ...(hasStep(mix, "serializable") ? ["serializable"] : []),
    ...(createsKeys(mix) && (watchAll || hasStep(mix, "watch", "watch-past")) ? ["watch"] : []),
    ...(hasStep(mix, "lease") ? ["lease"] : []),
  ],
  open: (plan, context) => ApiWorkload.open(plan, context),
};

function validate({ permissions, edgeValues, gateway }: ApiPlan, plan: Plan): readonly ValidationError[] {
  const errors: ValidationError[] = [];
  if (hasOperation(plan, "rewrite"))
    errors.push({
      path: ["api"],
      message: "cannot be combined with `rewrite`, whose open-ended delete may remove its keys",
    });
  if (permissions !== undefined && !plan.clients.users)
    errors.push({ path: ["api", "permissions"], message: "needs authentication: set clients.users to 1 or more" });
  if (edgeValues === true && isExternal(plan.target))
    errors.push({
      path: ["api", "edgeValues"],
      message: "needs a cluster that faultline launches, since such requests can damage a store",
    });
  if (gateway === true && plan.clientTls === "mutual" && (plan.clients.users ?? 0) > 0)
    errors.push({
      path: ["api", "gateway"],
      message: "takes no login from a client with a certificate: use `clientTls: true`, or no users",
    });
  return errors;
}
