/** The definition of a conformance row: one call, request shape or guarantee. */

import type { SecurityFeature } from "../model/security.ts";
import type { Deviation } from "../model/store-traits.ts";
import type { NO_QUORUM, OutageKind, Probe } from "./probe.ts";
import type { Symptom } from "./symptoms.ts";

export interface RowTraits {
  /**
   * kube-apiserver depends on the row. With "optional" it falls back if the row is unsupported, and is only harmed if
   * the row is wrong. These marks follow pkg/storage/etcd3 of k8s.io/apiserver v0.38.0.
   */
  readonly kubernetes?: "required" | "optional";
  /** The row reaches beyond the run's own keys and leases, or needs default limits or an otherwise idle cluster. */
  readonly clusterWide?: true;
  /** The row waits for leases, elections or restarts, which takes seconds. */
  readonly slow?: true;
  /** The fault that the row injects, which the cluster must be launched for. */
  readonly outage?: OutageKind | typeof NO_QUORUM;
  /** The row runs on a cluster of its own, which is launched with these features. */
  readonly security?: readonly SecurityFeature[];
  /** Such a row also needs users. */
  readonly logsIn?: true;
  /** The minor release of etcd 3 that added the call. A store that reports an older version may lack it. */
  readonly since?: number;
  /** The id in `BUGS` of the bug that fails the row. It excuses a build that is known to have the bug. */
  readonly bug?: string;
  /** kube-apiserver knows the releases with that bug, and does not send them the request. */
  readonly kubernetesAvoidsBug?: true;
  /** The deviation that a target declares if it fails the row by design. */
  readonly deviation?: Deviation;
  /** The difference that the bug or the deviation causes. They excuse no other. */
  readonly symptom?: Symptom;
}

export interface Row extends RowTraits {
  /** The group and a name, such as "range.limit". */
  readonly id: string;
  /** What etcd does, as a sentence without a full stop. */
  readonly title: string;
  /** The row that this one repeats through the JSON gateway. */
  readonly original?: Row;
  /**
   * Resolves if the row is supported, and rejects with `RowEnded` otherwise. A released row gets further steps only at
   * its end, because entries of `known` name its first difference. They must not need a new form of request, because
   * `lacks` lists the rows that a store refuses.
   */
  run(probe: Probe): Promise<unknown>;
}

export const KUBERNETES: RowTraits = { kubernetes: "required" };
export const CLUSTER_WIDE: RowTraits = { clusterWide: true };

export function row(id: string, title: string, traits: RowTraits, run: Row["run"]): Row {
  return { id, title, ...traits, run };
}

export function groupOf({ id }: Pick<Row, "id">): string {
  return id.slice(0, id.indexOf("."));
}
