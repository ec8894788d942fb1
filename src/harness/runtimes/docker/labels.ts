/**
 * The labels that name the owner of each container, network and volume, so that they can be removed after faultline was
 * killed. Objects without the full set of labels are never touched.
 */
import { randomBytes } from "node:crypto";
import { hostname } from "node:os";
import { basename } from "node:path";
import { type OwnerProcess, thisProcess } from "../../host/owner.ts";

export type Labels = Readonly<Record<string, string>>;

export const LABEL = {
  /** The cluster's random ID. */
  cluster: "faultline.cluster",
  /** The name of the run folder, for messages. */
  run: "faultline.run",
  /** The name of the member that the object belongs to, or "toxiproxy". */
  part: "faultline.part",
  host: "faultline.host",
  pid: "faultline.harness.pid",
  start: "faultline.harness.start",
  scope: "faultline.harness.scope",
  machine: "faultline.harness.machine",
} as const;

export interface Owner {
  readonly cluster: string;
  readonly run: string;
  /** For people, and for releases up to 4da1c54c, which do not know `harness.scope`. */
  readonly host: string;
  readonly harness: OwnerProcess;
}

/** This process as the owner of a new cluster. */
export function newOwner(runDir: string): Owner {
  return { cluster: randomBytes(6).toString("hex"), run: basename(runDir), host: hostname(), harness: thisProcess() };
}

export function labelsOf({ cluster, run, host, harness }: Owner, part: string): Record<string, string> {
  return {
    [LABEL.cluster]: cluster,
    [LABEL.run]: run,
    [LABEL.part]: part,
    [LABEL.host]: host,
    [LABEL.pid]: String(harness.pid),
    [LABEL.start]: harness.start,
    [LABEL.scope]: harness.scope ?? "",
    ...(harness.machine !== undefined && { [LABEL.machine]: harness.machine }),
  };
}

/** Returns null unless the labels are a complete and valid set. */
export function ownerOf(labels: Labels): Owner | null {
  const { [LABEL.cluster]: cluster = "", [LABEL.run]: run = "", [LABEL.host]: host = "" } = labels;
  const { [LABEL.pid]: pid = "", [LABEL.start]: start = "", [LABEL.scope]: scope, [LABEL.machine]: machine } = labels;
  if (!/^[0-9a-f]{12}$/.test(cluster) || run === "" || host === "" || !/^\d+$/.test(pid) || start === "") return null;
  return { cluster, run, host, harness: { pid: Number(pid), start, scope, ...(machine !== undefined && { machine }) } };
}

/** The owners of the objects with these labels, one for each cluster. */
export function ownersOf(found: readonly Labels[]): readonly Owner[] {
  const owners = found.flatMap((labels) => ownerOf(labels) ?? []);
  return [...new Map(owners.map((owner) => [owner.cluster, owner])).values()];
}
