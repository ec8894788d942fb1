/**
 * The labels that name the owner of each container, network and volume, so that they can be removed after faultline was
 * killed. Objects without the full set of labels are never touched.
 */
import { randomBytes } from "node:crypto";
import { hostname } from "node:os";
import { basename } from "node:path";
import { assert } from "../../../base/assert.ts";
import { type ProcessIdentity, processStart } from "../../host/pid.ts";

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
} as const;

export interface Owner {
  readonly cluster: string;
  readonly run: string;
  /** An engine may serve several hosts, and a process ID is only meaningful on one of them. */
  readonly host: string;
  readonly harness: ProcessIdentity;
}

/** This process as the owner of a new cluster. */
export function newOwner(runDir: string): Owner {
  const start = processStart(process.pid);
  assert(start !== null, "a running process has a start time", { pid: process.pid });
  const harness = { pid: process.pid, start };
  return { cluster: randomBytes(6).toString("hex"), run: basename(runDir), host: hostname(), harness };
}

export function labelsOf({ cluster, run, host, harness }: Owner, part: string): Record<string, string> {
  return {
    [LABEL.cluster]: cluster,
    [LABEL.run]: run,
    [LABEL.part]: part,
    [LABEL.host]: host,
    [LABEL.pid]: String(harness.pid),
    [LABEL.start]: harness.start,
  };
}

/** Returns null unless the labels are a complete and valid set. */
export function ownerOf(labels: Labels): Owner | null {
  const { [LABEL.cluster]: cluster = "", [LABEL.run]: run = "", [LABEL.host]: host = "" } = labels;
  const { [LABEL.pid]: pid = "", [LABEL.start]: start = "" } = labels;
  if (!/^[0-9a-f]{12}$/.test(cluster) || run === "" || host === "" || !/^\d+$/.test(pid) || start === "") return null;
  return { cluster, run, host, harness: { pid: Number(pid), start } };
}

/** Finds the clusters whose faultline process ran on `host` and has exited. Maps each cluster ID to its run's name. */
export function abandoned(
  found: readonly Labels[],
  host: string,
  isRunning: (harness: ProcessIdentity) => boolean,
): ReadonlyMap<string, string> {
  const clusters = new Map<string, string>();
  for (const labels of found) {
    const owner = ownerOf(labels);
    if (owner === null || owner.host !== host || clusters.has(owner.cluster)) continue;
    if (!isRunning(owner.harness)) clusters.set(owner.cluster, owner.run);
  }
  return clusters;
}
