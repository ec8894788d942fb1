import { randomBytes } from "node:crypto";
import { assert } from "../../base/assert.ts";
import type { Prng } from "../../base/prng.ts";
import type { Credentials } from "../../client/credentials.ts";
import { nodeStreams } from "../../env/node/streams.ts";
import type { TlsOptions } from "../../env/node/streams-tls.ts";
import type { StreamNetwork } from "../../env/streams.ts";
import { allMemberNames, type Cluster } from "../cluster/cluster.ts";
import { connectEndpoints } from "../cluster/external-cluster.ts";
import { memberLogFile } from "../cluster/paths.ts";
import { CrashReasons } from "../cluster/targets/crash-signature.ts";
import { inspectEnvironment } from "../host/environment.ts";
import { logTail } from "../host/managed-process.ts";
import type { BuildIdentity } from "../model/build.ts";
import type { Plan } from "../model/plan.ts";
import { isExternal } from "../model/plan.ts";
import type { MachineEnvironment } from "../model/samples.ts";
import type { Journal } from "./journal.ts";
import type { Runtime } from "./runtime.ts";

/** To members that run already. */
export interface Access {
  /** Of https endpoints. */
  readonly tls: TlsOptions;
  /** Where they ask who it is. */
  readonly user?: Credentials | undefined;
}

/** What the load is put on. */
export interface SystemUnderTest {
  readonly cluster: Cluster;
  /** Dials the members' clientEndpoint. */
  readonly network: StreamNetwork;
  /** The plan, with the keys that the load uses. */
  readonly plan: Plan;
  /** For the report. */
  readonly description: string;
  readonly build: BuildIdentity;
  readonly machine: MachineEnvironment;
}

/** Of a member that ended and was not asked to. */
const LAST_LINES = 5;
/** Of members that run already. */
const DATA_ELSEWHERE = { filesystem: "unknown", fsyncP99Ns: null, warnings: [] } as const;

/** Launches the members in the run's folder and writes down what becomes of them. Rejects as `Runtime.launch` does. */
export async function launchMembers(
  runtime: Runtime,
  plan: Plan,
  folder: string,
  prng: Prng,
  journal: Journal,
): Promise<SystemUnderTest> {
  const { cluster, machine, runsAs: place } = await runtime.launch(folder, prng.uint32());
  for (const { name, pid } of cluster.members)
    if (pid !== null) journal.record({ atNs: 0, kind: "member-started", member: name, pid });
  cluster.onStart((member, pid) => journal.record({ atNs: journal.nowNs(), kind: "member-started", member, pid }));
  const reasons = new CrashReasons((log) => cluster.builds.initial.crashSignature(log));
  cluster.onExit(({ member, code, signal, planned, crashed }) => {
    const atNs = journal.nowNs();
    const log = memberLogFile(folder, member);
    const reason = reasons.ended(log, crashed);
    if (planned) return;
    if (allMemberNames(cluster).includes(member)) {
      const exit = { atNs, kind: "member-exited", member, code, signal, planned, crashed } as const;
      journal.record(reason === null ? exit : { ...exit, reason });
      journal.note(`what ${member} said last:\n${logTail(log, LAST_LINES)}`);
    } else
      journal.record({
        atNs,
        kind: "harness-broke",
        reason: `${member} between the members ended (${signal ?? code ?? "it is not heard any more"})`,
      });
  });
  const description = `${runtime.label}, ${cluster.members.length} members, ${place}`;
  return { cluster, network: nodeStreams, plan, description, build: runtime.identity, machine };
}

/**
 * Connects to the plan's endpoints, members that run already. The run's keys are apart from everybody else's, also from those of a run
 * that begins elsewhere in the same second. Rejects with `TargetError`.
 */
export async function connectMembers(
  plan: Plan,
  access: Access,
  run: string,
  folder: string,
  prng: Prng,
  journal: Journal,
): Promise<SystemUnderTest> {
  const prefix = `${plan.keys.prefix}${run}-${randomBytes(3).toString("hex")}/`;
  const say = (text: string): void => journal.note(text);
  assert(isExternal(plan.target), "there is something to connect to");
  const { endpoints } = plan.target;
  const cluster = await connectEndpoints({ endpoints, ...access, keyPrefix: prefix, prng: prng.fork(), say });
  journal.note(`all keys of this run have the prefix ${prefix}`);
  const description = `version ${cluster.version} at ${endpoints.join(", ")}: members that ran already`;
  const machine = { ...inspectEnvironment(folder), ...DATA_ELSEWHERE };
  // The Status RPC reports a version and no commit.
  const build = { version: cluster.version, commit: null, dirty: false };
  return {
    cluster,
    network: cluster.network,
    plan: { ...plan, keys: { ...plan.keys, prefix } },
    description,
    build,
    machine,
  };
}
