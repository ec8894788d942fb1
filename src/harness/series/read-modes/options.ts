/** What `bench read-modes` is asked: every target with so many members, so far apart. */
export interface Question {
  /** As people write them: "ts", "etcd@3.7.3". */
  readonly targets: readonly string[];
  readonly members: readonly number[];
  /** Between members, each way. */
  readonly delaysMs: readonly number[];
  /** How many times as long each measurement lasts as it must. */
  readonly pace: number;
}

/** One launch of a cluster: everything is measured on it, at one distance after the other. */
export interface Setting {
  readonly target: string;
  readonly members: number;
  readonly delaysMs: readonly number[];
  readonly pace: number;
}

export const READ_MODES = ["serializable", "linearizable"] as const;
export type ReadMode = (typeof READ_MODES)[number];
/** Whom the reads go through. While the leader is cut off: it, or those that it is cut off from. */
export type Asked = "leader" | "follower";

/** One pair of the table's figures: both read modes in the same place. */
export interface Place {
  readonly target: string;
  readonly members: number;
  readonly delayMs: number;
  readonly asked: Asked;
  /** The leader was cut off from its peers. */
  readonly cut: boolean;
}

/** Targets take turns, so that what changes on the machine meanwhile changes all of them. One member has nobody to be far away from. */
export function settingsOf({ targets, members, delaysMs, pace }: Question): readonly Setting[] {
  return members.flatMap((count) =>
    targets.map((target) => ({ target, members: count, delaysMs: count === 1 ? [0] : delaysMs, pace })),
  );
}

export function placesOf({ target, members, delaysMs }: Setting): readonly Place[] {
  const asked: readonly Asked[] = members === 1 ? ["leader"] : ["leader", "follower"];
  // Cut off, a member needs peers that are a quorum without it.
  const states = members < 3 ? [false] : [false, true];
  return delaysMs.flatMap((delayMs) =>
    asked.flatMap((one) => states.map((cut) => ({ target, members, delayMs, asked: one, cut }))),
  );
}

/** "ts, 3 members" */
export function clusterText({ target, members }: Pick<Place, "target" | "members">): string {
  return `${target}, ${members === 1 ? "1 member" : `${members} members`}`;
}
