/** Parses --statefulset, and derives the other pods' peer URLs from this one's name and URLs. */
import { ConfigError } from "./flags.ts";
import type { Values } from "./values.ts";

export interface StatefulSetPod {
  /** The StatefulSet's name. Its pods are named after it, with their ordinal: etcd-0. */
  readonly set: string;
  readonly ordinal: number;
  readonly peerUrls: readonly string[];
}

const POD_NAME = /^([a-z\d][a-z\d.-]*)-(0|[1-9]\d{0,3})$/;
/** Every pod has the same flags, so these would contradict the StatefulSet or split the cluster. */
const CONFLICTS = ["initial-cluster", "discovery-srv", "discovery-endpoints", "wal-dir"];

/** Returns null without the flag. Throws `ConfigError`. */
export function statefulSetPod(values: Values, name: string, peerUrls: readonly string[]): StatefulSetPod | null {
  if (!values.bool("statefulset", false)) return null;
  const conflict = values.bool("force-new-cluster", false)
    ? "force-new-cluster"
    : CONFLICTS.find((flag) => values.text(flag, "") !== "");
  if (conflict !== undefined) throw new ConfigError(`--statefulset and --${conflict} are mutually exclusive`);
  const [, set, ordinal] = POD_NAME.exec(name) ?? [];
  if (set === undefined)
    throw new ConfigError(`--statefulset: --name "${name}" must be the pod's name, such as etcd-0`);
  const other = peerUrls.find((url) => !url.includes(`://${name}.`));
  if (other !== undefined)
    throw new ConfigError(
      `--statefulset: the host of --initial-advertise-peer-urls ${other} must start with "${name}."`,
    );
  return { set, ordinal: Number(ordinal), peerUrls };
}

/** Returns the peer URLs of the pod with this ordinal, sorted as in the membership. */
export function peerUrlsOf(own: StatefulSetPod, ordinal: number): readonly string[] {
  return own.peerUrls.map((url) => url.replace(`://${own.set}-${own.ordinal}.`, `://${own.set}-${ordinal}.`)).sort();
}

/** Returns the ordinal of the pod with these peer URLs, or null for a member outside the StatefulSet. */
export function ordinalOf(own: StatefulSetPod, peerUrls: readonly string[]): number | null {
  const [, rest = ""] = (peerUrls[0] ?? "").split(`://${own.set}-`);
  const ordinal = Number.parseInt(rest, 10);
  return ordinal >= 0 && peerUrlsOf(own, ordinal).join() === peerUrls.toSorted().join() ? ordinal : null;
}
