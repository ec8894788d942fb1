/** What a target declares about its store: the API that it offers, and where it departs from etcd by design. */
import { type ApiRow, namesOfRows } from "./api-rows.ts";
import type { Capability } from "./capabilities.ts";
import type { Harm } from "./harm.ts";

/** The APIs that a store may offer. The harness sends nothing outside the target's profile. */
const PROFILE_MEANINGS = {
  etcd: "The whole etcd v3 API.",
  kubernetes: "Only the requests that kube-apiserver sends.",
} as const;
export type Profile = keyof typeof PROFILE_MEANINGS;

/** The key on which API servers agree who compacts. Only its version may be compared under the profile `kubernetes`. */
export const COMPACT_REV_KEY = "compact_rev_key";

/** The departures from etcd that a target may declare. Each switches off one rule of the checks or the load. */
const DEVIATION_MEANINGS = {
  "no-key-version": "A key's version may be reported as 0.",
  "revision-gaps": "A revision may be skipped, without a write.",
  "cached-serializable-reads": "A serializable read may be older than an earlier response to the same client.",
  "own-compaction": "The store decides when it compacts, whatever Compact requests it has acknowledged.",
  "backend-member-ids": "A response header may have the ids and the term of any member behind the endpoint, or none.",
  "later-txn-headers": "The header of a read inside a transaction may have a later revision than the one that it read.",
  "shared-watches": "A watch that is up to date may be cancelled as compacted, along with one that is behind.",
  "paced-keepalives": "A stream may respond late to a lease's later keepalives, so each is sent on a new stream.",
} as const;
export type Deviation = keyof typeof DEVIATION_MEANINGS;

/** The guarantee that a store gives up by declaring each deviation. */
export const FORFEITS: Readonly<Record<Deviation, string>> = {
  "no-key-version": "that a key's version counts its puts, on which comparisons of versions rely",
  "revision-gaps": "that revisions are consecutive, by which a client can notice a lost write",
  "cached-serializable-reads": "that a client's serializable reads never go back in time",
  "own-compaction": "that history is kept until a client compacts it, and is refused afterwards",
  "backend-member-ids": "that a response header names the member that responded, and its term",
  "later-txn-headers": "that a watch can start from the header of a read inside a transaction",
  "shared-watches": "that a compaction cancels only the watches that are behind it",
  "paced-keepalives": "that a stream responds at once to every keepalive, and not only to a lease's first",
};

export const PROFILES = Object.keys(PROFILE_MEANINGS) as readonly Profile[];
export const DEVIATIONS = Object.keys(DEVIATION_MEANINGS) as readonly Deviation[];

/** Whether a store is Go etcd. Only one that is known to be another is denied Go etcd's deviations. */
export const IMPLEMENTATIONS = ["go-etcd", "other"] as const;
export type Implementation = (typeof IMPLEMENTATIONS)[number];

export interface StoreTraits {
  readonly profile: Profile;
  readonly deviations: readonly Deviation[];
  /** The rows of `faultline conformance` whose requests the store refuses. Absent if there are none. */
  readonly lacks?: readonly ApiRow[] | undefined;
}

/** The traits of etcd itself, and of every target that declares none. */
export const DEFAULT_TRAITS: StoreTraits = { profile: "etcd", deviations: [] };

/** Something that may declare traits: a target, or the history or verdict of a run against it. */
export interface HasTraits {
  /** The store's profile and declared deviations. Default: the whole etcd API, without deviations. */
  readonly traits?: StoreTraits | undefined;
}

export function traitsOf({ traits = DEFAULT_TRAITS }: HasTraits): StoreTraits {
  return traits;
}

export function declares(subject: HasTraits, deviation: Deviation): boolean {
  return traitsOf(subject).deviations.includes(deviation);
}

/** The first of `requires` that the store's profile excludes, or that the store lacks. Null if it offers them all. */
export function firstMissing(subject: HasTraits, requires: readonly Capability[]): "etcd-api" | ApiRow | null {
  const { profile, lacks = [] } = traitsOf(subject);
  if (profile !== "etcd" && requires.includes("etcd-api")) return "etcd-api";
  return lacks.find((row) => requires.includes(row)) ?? null;
}

/** Whether the store accepts the requests of something that `requires` these capabilities. */
export function offers(subject: HasTraits, requires: readonly Capability[]): boolean {
  return firstMissing(subject, requires) === null;
}

/** The field `traits` for a stored record, which omits the default so that older readers see no difference. */
export function traitsField(traits: StoreTraits): HasTraits {
  return traitNotes(traits).length === 0 ? {} : { traits };
}

/** One sentence for each thing that the traits exclude from a verdict. Empty for the default. */
export function traitNotes({ profile, deviations, lacks = [] }: StoreTraits): readonly string[] {
  return [
    ...(profile === DEFAULT_TRAITS.profile ? [] : [`Profile ${profile}: ${PROFILE_MEANINGS[profile]}`]),
    ...(lacks.length === 0 ? [] : [`The store lacks ${namesOfRows(lacks).join(", ")}.`]),
    ...deviations.map(deviationNote),
  ];
}

/** The sentence beside a finding or a row that this deviation would cover. */
export function deviationHint(name: Deviation): string {
  return `A store that does this by design can declare the deviation ${name}.`;
}

/** The harm of what a deviation covers. A cached read returns old data, and a cancellation forces a list. */
export function harmOfDeviation(name: Deviation): Harm {
  return name === "cached-serializable-reads" || name === "shared-watches" ? "response" : "difference";
}

/** The sentence that says what a declared deviation excludes from a verdict. */
export function deviationNote(name: Deviation): string {
  return `Declared deviation ${name}: ${DEVIATION_MEANINGS[name]}`;
}
