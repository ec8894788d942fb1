/** The schema of a target file: every key with its limits, default and description. */

import { z } from "zod";
import { API_GROUPS, API_ROWS, rowsNamed } from "../../model/api-rows.ts";
import { ELECTION_TIMEOUT_MAX_MS, MEMBERS_MAX, RECOVERY_ELECTIONS, type StatedAvailability } from "../../model/plan.ts";
import { type Action, LOSS_WORDS, type Loss } from "../../model/roles.ts";
import type { SecurityArguments, SecurityFeature } from "../../model/security.ts";
import { DEVIATIONS, PROFILES, type StoreTraits } from "../../model/store-traits.ts";
import { suggestion } from "../../plan/advice.ts";
import {
  argument,
  commandLine,
  roleName,
  type STOP_SIGNALS,
  searchPath,
  stopSignal,
  userName,
  variables,
} from "../../plan/commands.ts";
import { duration } from "../../plan/duration.ts";
import { forEditors, jsonSchemaOf } from "../../plan/json-schema.ts";
import { logPatterns } from "../../plan/log-patterns.ts";

/** A version may become part of a path, so it has no slash and does not start with a dot. */
export const VERSION: RegExp = /^\w[\w.+-]{0,39}$/;
const ROLES_MAX = 5;
const RECOVERY_MAX_MS = RECOVERY_ELECTIONS * ELECTION_TIMEOUT_MAX_MS;
const READY_PROBES = ["range", "leader", "tcp"] as const;

/** A program and its arguments, with placeholders. */
export type CommandTemplate = readonly string[];

/** A series of a process's metrics that is 1 while the process leads. */
interface LeaderMetric {
  readonly metric: string;
  readonly labels: Readonly<Record<string, string>>;
}

export interface RoleDescription {
  readonly name: string;
  readonly count?: number | undefined;
  readonly prepare?: CommandTemplate | undefined;
  readonly command: CommandTemplate;
  readonly argumentsFor?: SecurityArguments | undefined;
  readonly environment: Readonly<Record<string, string>>;
  readonly path: readonly string[];
  readonly user?: string | undefined;
  readonly image?: string | undefined;
  readonly ready: (typeof READY_PROBES)[number] | CommandTemplate;
  readonly leader?: CommandTemplate | LeaderMetric | undefined;
  readonly managed?: boolean | undefined;
  /** In milliseconds, as is `startTimeout`. */
  readonly readyTimeout: number;
  readonly startTimeout: number;
  readonly stopSignal: (typeof STOP_SIGNALS)[number];
  readonly peerDialing: "direct" | "socks5" | "redirect";
  readonly metrics: string;
  readonly health?: string | undefined;
}

/** A target file as parsed. */
export interface TargetDescription extends StoreTraits {
  readonly name: string;
  readonly description: string;
  readonly version?: string | undefined;
  readonly availability?: (StatedAvailability & { readonly mayLose?: Readonly<Record<string, Loss>> }) | undefined;
  readonly failOnLog?: readonly string[] | undefined;
  /** Empty if the file lists `members`. */
  readonly roles: readonly RoleDescription[];
  /** The members of a cluster that is already running. The remaining keys apply only to such a cluster. */
  readonly members?: readonly { readonly endpoint: string; readonly host?: string | undefined }[] | undefined;
  readonly leader?: boolean | undefined;
  readonly disposable?: boolean | undefined;
  readonly commands?: Readonly<Partial<Record<Action, CommandTemplate | undefined>>> | undefined;
}

const leaderMetric = z.strictObject({
  metric: z
    .string()
    .regex(/^[a-zA-Z_:][\w:]{0,199}$/, "must be a metric's name alone; its labels go under `labels`")
    .describe("A metric of the process that is 1 while it leads."),
  labels: z
    .record(z.string().max(100), argument)
    .default({})
    .describe("Selects that metric's series, as in `{ role: leader }`."),
});

const furtherArguments = z.array(argument).max(20);

const argumentsFor = z
  .strictObject({
    tls: furtherArguments.describe("For a plan with `clientTls`. Only in the last role."),
    mutualTls: furtherArguments.describe("For `clientTls: mutual`, after those of `tls`. Only in the last role."),
    jwt: furtherArguments.describe("For `clients.tokens: jwt`."),
    revocationList: furtherArguments.describe("For `conformance`: refuse the certificates that `{tls.crl}` revokes."),
    httpListener: furtherArguments.describe("For `conformance`: serve HTTP with TLS at `{http}`, apart from gRPC."),
  } satisfies Record<SecurityFeature, z.ZodType>)
  .partial();

const role = z.strictObject({
  name: roleName.describe("Names the role in `{link.NAME}`, in a fault's `role`, and in logs."),
  count: z
    .int()
    .min(1)
    .max(MEMBERS_MAX)
    .describe("Number of processes. Default: the plan's `members` for the last role, and 1 for the others.")
    .optional(),
  prepare: commandLine.describe("A command that runs once for each process, before its first start.").optional(),
  command: commandLine.describe("The program and its arguments. It must stay in the foreground. No shell is involved."),
  argumentsFor: argumentsFor
    .describe(
      "What is appended to `command` for TLS or tokens. A plan is refused if no role has the list that it needs.",
    )
    .optional(),
  environment: variables.describe(
    "Variables for the role's commands. They also inherit faultline's own, except `ETCD_*` and etcdctl's endpoints and credentials.",
  ),
  path: searchPath,
  user: userName
    .describe(
      "The user that runs the role's commands if faultline runs as root. It needs `setpriv`, and access to the `--out` folder.",
    )
    .optional(),
  image: argument
    .min(1)
    .describe("The container image for containers and pods, which has the role's programs.")
    .optional(),
  ready: z
    .union([commandLine, z.enum(READY_PROBES)])
    .default("range")
    .describe(
      "When a process is up. `range`: it serves a read. `leader`: all name the same leader. `tcp`: it accepts connections. A command: that exits with 0.",
    ),
  leader: z
    .union([commandLine, leaderMetric])
    .describe(
      "How to find the leader if Status does not name it: a command that exits with 0 only for the leader, or a metric.",
    )
    .optional(),
  managed: z
    .boolean()
    .describe(
      "The role stands for a managed service, such as object storage. Hunts and `conformance` leave it running. Default: false.",
    )
    .optional(),
  readyTimeout: duration.prefault("15s").describe("How long one run of a `ready` command may take."),
  startTimeout: duration
    .prefault("2m")
    .describe("How long a process may take to become ready at the launch. `prepare` may take as long again."),
  stopSignal,
  peerDialing: z
    .enum(["direct", "socks5", "redirect"])
    .default("direct")
    .describe(
      "`direct`: each process has its own `{peers}`. `socks5`: all have the same, and HTTP_PROXY routes them, as Go etcd needs. `redirect`: nftables routes them, for any program. It needs Linux and root.",
    ),
  metrics: z
    .string()
    .regex(/^\/[\w./-]{0,200}$/, "must be a path such as /metrics")
    .default("/metrics")
    .describe("The path of Prometheus metrics: at `{metrics}` if the role uses it, or else at `{client}`."),
  health: z
    .string()
    .regex(/^\/[\w./?=&-]{0,200}$/, "must be a path such as /health")
    .describe(
      "The path of a health endpoint, at the same address as `metrics`. After the load, it must agree with a linearizable read. Default: not checked.",
    )
    .optional(),
});

const member = z.strictObject({
  endpoint: argument.describe("The member's client address: HOST:PORT, or a URL."),
  host: z
    .string()
    .regex(/^\w[\w.:@-]{0,252}$/, "must be a host's name or address")
    .describe("The value of `{host}` in the commands. Default: the endpoint's host.")
    .optional(),
});

const commands = z
  .strictObject({
    kill: commandLine.describe("Kills the member, and keeps it from being restarted."),
    stop: commandLine.describe("Stops the member gracefully."),
    start: commandLine.describe("Starts the member in the background."),
    pause: commandLine.describe("Freezes the member's process."),
    resume: commandLine.describe("Reverses `pause`."),
    isolate: commandLine.describe("Cuts the member off from its peers, but not from its clients."),
    rejoin: commandLine.describe("Reverses `isolate`."),
  })
  .partial();

/** A number in quotes would otherwise be taken for an unknown word. */
const loss = z.preprocess(
  (given) => (typeof given === "string" && /^\d+$/.test(given) ? Number(given) : given),
  z.union([z.int().min(0).max(MEMBERS_MAX), z.enum(LOSS_WORDS)]),
);

const availability = z
  .strictObject({
    mayLose: z
      .record(roleName, loss)
      .describe(
        "For each role, how many processes the store can lose and still serve: a number, `minority`, `all-but-one` or `all`. A role that is not listed may lose none.",
      )
      .optional(),
    recoveryTime: duration
      .refine((ms) => ms >= 1000 && ms <= RECOVERY_MAX_MS, `must be 1s to ${RECOVERY_MAX_MS / 1000}s`)
      .describe(
        "How soon the store serves again after such a loss, or after any other fault. Default: ten election timeouts.",
      )
      .optional(),
    electionTimeout: duration
      .refine((ms) => ms <= ELECTION_TIMEOUT_MAX_MS, `must be at most ${ELECTION_TIMEOUT_MAX_MS / 1000}s`)
      .describe(
        "In place of `recoveryTime`: the members' election timeout. For `roles`, the flag `--election-timeout` overrides it. Default: `1s`.",
      )
      .optional(),
  })
  .refine(({ recoveryTime, electionTimeout }) => recoveryTime === undefined || electionTimeout === undefined, {
    path: ["recoveryTime"],
    message: "state `recoveryTime` or `electionTimeout`, not both",
  })
  .transform(({ mayLose, recoveryTime, electionTimeout }) => ({
    electionTimeoutMs: electionTimeout,
    ...(recoveryTime !== undefined && { recoveryMs: recoveryTime }),
    ...(mayLose !== undefined && { mayLose }),
  }));

const LACKABLE: readonly string[] = [...API_GROUPS, ...API_ROWS];

const lackedName = z
  .string()
  .meta({ examples: ["maintenance.hash-kv", "lock"] })
  .superRefine((name, context) => {
    if (LACKABLE.includes(name)) return;
    const advice = suggestion(name, LACKABLE) || "; `faultline conformance --list` shows them";
    context.addIssue({ code: "custom", message: `there is no row or group ${JSON.stringify(name)}${advice}` });
  });

export const targetFileSchema: z.ZodType<TargetDescription> = z.strictObject({
  name: roleName.describe("Names the store in reports. Files with the same name are builds of one store."),
  description: z.string().max(500).default("").describe("One sentence on the store and its set-up."),
  version: z
    .string()
    .regex(VERSION, "must be a version such as 1.2.3")
    .describe("The store's release, for reports and `{version}`. `--target FILE@VERSION` overrides it.")
    .optional(),
  profile: z.enum(PROFILES).default("etcd").describe("The API that the store offers."),
  lacks: z
    .array(lackedName)
    .max(LACKABLE.length)
    .describe("The rows or groups of `faultline conformance` whose requests the store refuses. Plans do not send them.")
    .transform(rowsNamed)
    .optional(),
  deviations: z.array(z.enum(DEVIATIONS)).default([]).describe("Where the store differs from etcd by design."),
  availability: availability.describe("The store's promise: what it may lose, and how fast it recovers.").optional(),
  failOnLog: logPatterns.optional(),
  roles: z
    .array(role)
    .max(ROLES_MAX)
    .default([])
    .describe("The groups of processes, in the order in which they start. The last one serves the clients."),
  members: z
    .array(member)
    .min(1)
    .max(MEMBERS_MAX)
    .describe("In place of `roles`: the members n1, n2 and so on of a cluster that is already running.")
    .optional(),
  leader: z.boolean().describe("Whether the `members` elect a leader. Default: true.").optional(),
  disposable: z
    .boolean()
    .describe("Permits faults and compaction on the `members`, if `--disposable NAME` confirms it. Default: false.")
    .optional(),
  commands: commands.describe("How faults act on one of the `members`.").optional(),
});

/** The JSON schema of a target file, for editors. */
export function targetJsonSchema(): object {
  return { ...forEditors(jsonSchemaOf(targetFileSchema)), patternProperties: { "^x-": {} } };
}
