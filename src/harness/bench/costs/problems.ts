/** Decides what a failed request means for a comparison of costs. It has no side effects. */
import { GrpcError, StatusCode } from "../../../grpc/status.ts";
import { isUnimplemented } from "../../cluster/unimplemented.ts";
import type { CostCase } from "../../model/costs.ts";
import { classifyError, type ErrorClass } from "../../model/etcd-errors.ts";
import type { Classification, Evidence } from "../../model/outcome.ts";
import type { SyncProbe } from "../compare/comparison.ts";
import { unsynced } from "../compare/syncs.ts";
import { StreamSilence } from "./connection.ts";
import { type Both, SIDES, type Side, type StoreError } from "./sides.ts";

/** What a slow disk or an election causes in a correct store. */
const TRANSIENT: readonly ErrorClass[] = ["timeout", "backpressure", "lost-leader", "dropped-proposal"];

/** Something that went wrong on one build. Its summary does not name the build. */
export interface Problem {
  readonly side: Side;
  readonly evidence: Evidence;
}

export interface Skip {
  readonly name: string;
  readonly side: Side;
  /** The words that follow the build's name, such as "has no follower". */
  readonly reason: string;
}

interface Interpretation {
  readonly problems: readonly Problem[];
  readonly skip?: Skip;
  /** Whether the store only refused the request. The other cases can still run, and this one is not repeated. */
  readonly isRefusal: boolean;
  /** Whether the other cases can still run, and the next pair tries this one again. Default: false. */
  readonly isPostponed?: boolean;
}

export interface Circumstances {
  /** The case that failed, or the step that all cases need. */
  readonly step: Pick<CostCase, "name" | "label">;
  /** Whether the step sets up the store, so that nothing can be measured without it. */
  readonly isSetUp: boolean;
  /** Whether B is another build of A's store, and so must not lose a call. */
  readonly isSameStore: boolean;
  readonly hasHostStalled: boolean;
}

export function caseSubject({ name }: Pick<CostCase, "name">): string {
  return `case ${name}`;
}

/** B must not save time by skipping syncs. If A skips them too, as kine does by default, that is no regression. */
export function syncProblems(syncs: Both<SyncProbe>): readonly Problem[] {
  const kind = unsynced(syncs.a) === null ? "violation" : "warning";
  return SIDES.flatMap((side) => {
    const cause = unsynced(syncs[side]);
    return cause === null ? [] : { side, evidence: { subject: "syncs", kind, summary: `the store ${cause}` } };
  });
}

export function interpret(errors: Partial<Both<StoreError>>, circumstances: Circumstances): Interpretation {
  const { step, isSetUp, isSameStore, hasHostStalled } = circumstances;
  const failed = SIDES.flatMap((side) => (errors[side] === undefined ? [] : { side, error: errors[side] }));
  const problem = (side: Side, classification: Classification, what: string): Problem => ({
    side,
    evidence: {
      ...classification,
      subject: caseSubject(step),
      summary: `${step.label} ${what}: ${errors[side]?.message}`,
    },
  });
  const skip = (side: Side, reason = `responds "${errors[side]?.message}"`): Interpretation => ({
    problems: [],
    skip: { name: step.name, side, reason },
    isRefusal: true,
  });
  // A store may lack a request on a stream by ignoring it, as etcd's gRPC proxy does with progress requests.
  const isIgnored = !isSetUp && errors.a instanceof StreamSilence && errors.b instanceof StreamSilence;
  if (isIgnored && !hasHostStalled) return skip("a", "does not respond, and neither does the other build");

  const disruptions = failed.flatMap(({ side, error }) => {
    const disruption = disruptionOf(error, circumstances);
    return disruption === null ? [] : problem(side, ...disruption);
  });
  // After a stall it is open whether the stores have ignored the request, but they probably still serve all others.
  if (disruptions.length > 0) return { problems: disruptions, isRefusal: false, isPostponed: isIgnored };

  if (errors.a === undefined) {
    if (!isSetUp && !isSameStore && isUnimplemented(errors.b)) return skip("b");
    return { problems: [problem("b", unavailable(step), "was refused")], isRefusal: true };
  }
  if (!isSetUp && (errors.b === undefined || isUnimplemented(errors.a))) return skip("a");
  // An error of both builds, such as a full store, is no regression. But it leaves the case untested.
  return { problems: [problem("a", { kind: "inconclusive", cause: "no-result" }, "was refused")], isRefusal: true };
}

/** Null if the store has refused the request, and works otherwise. */
function disruptionOf(error: StoreError, { step, hasHostStalled }: Circumstances): [Classification, string] | null {
  if (!(error instanceof GrpcError)) return [{ kind: "violation" }, "got a wrong response"];
  if (isSilence(error) && !hasHostStalled) return [unavailable(step), "got no response"];
  const isTransient = isSilence(error) || TRANSIENT.includes(classifyError(error.message));
  if (!isTransient && error.code !== StatusCode.UNAVAILABLE) return null;
  return [{ kind: "inconclusive", cause: hasHostStalled ? "host-stall" : "missing-data" }, "failed"];
}

function unavailable({ name }: Circumstances["step"]): Classification & Pick<Evidence, "failures"> {
  return { kind: "liveness", failures: [{ kind: "liveness", cause: "unavailable", stuck: name }] };
}

function isSilence(error: GrpcError): boolean {
  return error.code === StatusCode.DEADLINE_EXCEEDED;
}
