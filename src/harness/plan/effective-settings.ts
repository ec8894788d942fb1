/** The etcd settings that the harness depends on, as the members see them, wherever they were set. */
import { parseDurationMs } from "../../base/duration.ts";
import { isExternal, isFileTarget, type Plan, type PlanFlags, RECOVERY_ELECTIONS } from "../model/plan.ts";
import type { RoleSettings } from "../model/roles.ts";

/** etcd's defaults. */
export const ELECTION_TIMEOUT_MS = 1000;
const BATCH_INTERVAL_MS = 100;
const LEARNERS_MAX = 1;
export const REQUEST_MAX_BYTES: number = 1.5 * 1024 * 1024;
const TXN_MAX_OPERATIONS = 128;

/** The flags that `effectiveSettings` reads. None holds a secret, so a run may store their values. */
export const SETTING_FLAGS = [
  "auto-compaction-retention",
  "backend-batch-interval",
  "client-rate-limit",
  "compaction-batch-limit",
  "compaction-sleep-interval",
  "election-timeout",
  "enable-grpc-gateway",
  "enable-v2",
  "log-level",
  "log-outputs",
  "max-client-connections",
  "max-client-queue-bytes",
  "experimental-compaction-batch-limit",
  "experimental-compaction-sleep-interval",
  "experimental-max-learners",
  "max-learners",
  "max-request-bytes",
  "max-txn-ops",
  "max-txn-read-bytes",
  "quota-backend-bytes",
] as const;
type SettingFlag = (typeof SETTING_FLAGS)[number];

const COMPACTION_PACE = /compaction-(batch-limit|sleep-interval)/;
/** A retention that turns auto-compaction off, such as "0" or "0h0m". */
const NO_RETENTION = /^(0[0.hmnsu]*)?$/;
const QUIET_LOG_LEVEL = /^(warn|error|dpanic|panic|fatal)$/;
const STANDARD_STREAM = /(^|,)(default|stdout|stderr)(,|$)/;
const GO_TRUE = /^(1|t|true)$/i;
const GO_FALSE = /^(0|f|false)$/i;

export interface EffectiveSettings {
  readonly electionTimeoutMs: number;
  /** The cluster is external, and nothing states its election timeout. */
  readonly isTimingAssumed: boolean;
  /** The longest time between two commits of the backend. */
  readonly batchIntervalMs: number;
  /** The value of `--quota-backend-bytes`, for `quotaBytesOf`. Undefined if nothing sets it. */
  readonly quota: number | undefined;
  /** The largest write that a member accepts, counting its keys, its values and their encoding. */
  readonly maxRequestBytes: number;
  readonly maxTxnOps: number;
  /** The cluster is external or has a configuration file, so its limits on requests may differ from the stated ones. */
  readonly hasUnknownLimits: boolean;
  /** Limits that only etcd-ts has. Undefined if nothing sets them. */
  readonly maxTxnReadBytes: number | undefined;
  readonly maxClientConnections: number | undefined;
  /** A store that is not etcd may lack the JSON gateway without this. */
  readonly isGatewayDisabled: boolean;
  /** Auto-compaction is on, or a configuration file may have turned it on. */
  readonly mayAutoCompact: boolean;
  /** The batches of a compaction may be smaller, or the pauses between them longer, than by default. */
  readonly mayCompactSlowly: boolean;
  readonly hasRateLimit: boolean;
  /** etcd-ts was given a budget for unread responses, and resets streams above it. */
  readonly hasMemoryBudget: boolean;
  readonly servesV2: boolean;
  /** The members log to stdout or stderr, but only their problems, so a healthy one may log nothing. */
  readonly logsOnlyProblems: boolean;
  /** Undefined for a target file that does not set it, because its store may have another default than etcd. */
  readonly learnersMax: number | undefined;
}

/** The parts of a plan that configure its members. */
export type ConfiguredPlan = Pick<Plan, "flags" | "env"> & Partial<Pick<Plan, "target">>;

/**
 * Resolves the settings as etcd does: the last flag overrides earlier ones, and a variable counts only if it is not
 * empty and has no flag. What is unknown, as in an external cluster, has etcd's default. `laterFlags` follow the plan's
 * on the command line, and are keyed with their dashes.
 *
 * With a configuration file, etcd ignores all flags and variables. The plan's still count here, because they are the
 * only way to tell the harness what that file sets.
 */
export function effectiveSettings(plan: ConfiguredPlan, laterFlags: PlanFlags = {}): EffectiveSettings {
  const roles = storeRolesOf(plan);
  const textOf = (name: SettingFlag): string | undefined => {
    // A store starts before the proxy in front of it, so the first role with a value decides.
    for (const [index, role] of roles.entries()) {
      // Every role gets the plan's variables, but only the one that serves the clients gets its flags.
      const planFlag = index === roles.length - 1 ? (laterFlags[`--${name}`] ?? plan.flags?.[name]) : undefined;
      const flag = planFlag ?? role.flags?.[name];
      if (flag !== undefined) return String(flag);
      const variable = plan.env?.[variableOf(name)] ?? role.env?.[variableOf(name)] ?? "";
      if (variable !== "") return String(variable);
    }
    return undefined;
  };
  const electionTimeoutMs = knownElectionTimeoutMs(plan, integerOf(textOf("election-timeout")) ?? 0);
  const isRunning = plan.target !== undefined && isExternal(plan.target);
  const hasConfigFile = roles.some((role) => role.hasConfigFile);
  // A fault may ask for such a flag under a name that only the target resolves.
  const isPaced = [...SETTING_FLAGS.filter((name) => textOf(name) !== undefined), ...Object.keys(laterFlags)].some(
    (name) => COMPACTION_PACE.test(name),
  );
  const hasRetention = !NO_RETENTION.test(textOf("auto-compaction-retention") ?? "");
  const hasOwnDefaults = plan.target !== undefined && isFileTarget(plan.target);
  const learnersMax = integerOf(textOf("max-learners") ?? textOf("experimental-max-learners"));
  return {
    electionTimeoutMs: electionTimeoutMs ?? ELECTION_TIMEOUT_MS,
    isTimingAssumed: isRunning && electionTimeoutMs === undefined,
    batchIntervalMs: parseDurationMs(textOf("backend-batch-interval") ?? "") || BATCH_INTERVAL_MS,
    quota: integerOf(textOf("quota-backend-bytes")),
    maxRequestBytes: integerOf(textOf("max-request-bytes")) ?? REQUEST_MAX_BYTES,
    maxTxnOps: integerOf(textOf("max-txn-ops")) ?? TXN_MAX_OPERATIONS,
    hasUnknownLimits: isRunning || hasConfigFile,
    maxTxnReadBytes: integerOf(textOf("max-txn-read-bytes")),
    maxClientConnections: integerOf(textOf("max-client-connections")),
    isGatewayDisabled: GO_FALSE.test(textOf("enable-grpc-gateway") ?? ""),
    mayAutoCompact: hasRetention || hasConfigFile,
    mayCompactSlowly: isRunning || hasConfigFile || isPaced,
    hasRateLimit: (integerOf(textOf("client-rate-limit")) ?? 0) > 0,
    hasMemoryBudget: (integerOf(textOf("max-client-queue-bytes")) ?? 0) > 0,
    servesV2: GO_TRUE.test(textOf("enable-v2") ?? ""),
    logsOnlyProblems:
      QUIET_LOG_LEVEL.test(textOf("log-level") ?? "") && STANDARD_STREAM.test(textOf("log-outputs") ?? "default"),
    learnersMax: learnersMax ?? (hasOwnDefaults ? undefined : LEARNERS_MAX),
  };
}

/**
 * A flag configures only the members that faultline launches, so a running cluster's target file overrides it. A stated
 * recovery time also overrides the file's own flag, but a plan that sets another timeout has changed the store.
 */
function knownElectionTimeoutMs({ target, flags, env }: ConfiguredPlan, flagMs: number): number | undefined {
  const configuredMs = flagMs > 0 ? flagMs : undefined;
  if (target === undefined || !isFileTarget(target)) return configuredMs;
  const { electionTimeoutMs, recoveryMs } = target.availability ?? {};
  const statedMs = recoveryMs === undefined ? electionTimeoutMs : recoveryMs / RECOVERY_ELECTIONS;
  const isSetByPlan = (flags?.["election-timeout"] ?? env?.[variableOf("election-timeout")]) !== undefined;
  const isStatedFirst = isExternal(target) || (recoveryMs !== undefined && !isSetByPlan);
  return isStatedFirst ? (statedMs ?? configuredMs) : (configuredMs ?? statedMs);
}

/** The time after which etcd gives up on a request: 5 s for its disks and queues, and two elections. */
export function requestTimeoutMsOf(settings?: Pick<EffectiveSettings, "electionTimeoutMs">): number {
  return 5000 + 2 * (settings?.electionTimeoutMs ?? ELECTION_TIMEOUT_MS);
}

/** The variable from which etcd reads a flag: ETCD_DATA_DIR for "data-dir". */
export function variableOf(flag: string): string {
  return `ETCD_${flag.toUpperCase().replaceAll("-", "_")}`;
}

/** The own settings of each role that serves etcd's API. A built-in target has one such role, which sets nothing. */
function storeRolesOf({ target }: ConfiguredPlan): readonly RoleSettings[] {
  if (target === undefined || !isFileTarget(target)) return [{}];
  return target.roles.filter(({ hasApi }) => hasApi).map(({ settings = {} }) => settings);
}

/** Reads an integer as Go's flag package does, which allows underscores and takes a leading 0 for octal. */
function integerOf(text: string | undefined): number | undefined {
  const value = Number(text?.replaceAll("_", "").replace(/^0(?=\d)/, "0o"));
  return Number.isFinite(value) ? value : undefined;
}
