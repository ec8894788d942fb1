/**
 * The layout of the file through which the harness controls an instrumented member while it runs. Go etcd maps the file
 * into memory (harness/targets/go/overlay/), and etcd-ts reads its clock part. Numbers are little-endian, and a file of
 * zeros changes nothing.
 */

/** The environment variable that gives the server the file's path. */
export const CONTROL_VARIABLE = "FAULTLINE_CONTROL";

/** The environment variable with which a plan sets the size of WAL segments, on servers that read the control file. */
export const WAL_SEGMENT_VARIABLE = "FAULTLINE_WAL_SEGMENT_BYTES";

/** How a member's clocks differ from the host's. Times are nanoseconds of the host's CLOCK_MONOTONIC. */
export interface ClockSetting {
  readonly sinceNs: number;
  /** How far the monotonic clock was ahead at `sinceNs`. */
  readonly skewNs: number;
  /** The monotonic clock's rate from then on, minus 1. */
  readonly drift: number;
  /** How far the wall clock is ahead. */
  readonly jumpNs: number;
}

/**
 * The harness writes a setting into the unused one of two slots, and then raises `version`, whose lowest bit selects
 * the slot. The member copies the version that it has used to `seen`. Both have 32 bits.
 */
export const CLOCK = { version: 0, seen: 4, slots: 8, slotBytes: 32, bytes: 72 } as const;

/** The most sites that a member tracks, a power of two. A run of etcd 3.7 reaches about 1,000. */
export const SITES_MAX = 4096;
/** The most faults that can act on one member's sites at a time. */
export const RULES_MAX = 16;

/** A hash table of the sites, which the member fills: the name's hash, the number of visits, and the name. */
export const SITE = { hash: 0, visits: 4, name: 8, bytes: 1024 } as const;

/** The name of a file site begins with a moment and a call, and continues like that of a lock site. */
export const FILE_MOMENTS = ["before", "after"] as const;
export const FILE_CALLS = [
  "create",
  "mkdir",
  "rename",
  "remove",
  "truncate",
  "fallocate",
  "fsync",
  "fdatasync",
] as const;

/**
 * What one fault does at sites; every field has 32 bits. The harness writes the fields before `stoppedAt`, and the
 * hashes in `listed`. The member counts its sleeps or visits at each site in `hits`.
 */
export const RULE = {
  seed: 0,
  /** The probability that the seed selects a site, in units of 1/`CERTAIN`. */
  chance: 4,
  /** Sites with more visits than this are not selected. */
  visitsMax: 8,
  sleepUs: 12,
  /** The visit at which the rule stops the member, once. 0 for a rule that sleeps. */
  stopAtVisit: 16,
  /** The number of hashes in `listed`, each of some consecutive words of a name. 0 stands for all sites. */
  listedCount: 20,
  /** 1 if stopping kills the process. 0 if it pauses the visiting goroutine until the rule is disarmed. */
  kills: 24,
  /** Differs from that of each earlier rule in this slot, and from 0. */
  serial: 28,
  /** The index of the site at which the rule stopped the member, plus 1. */
  stoppedAt: 32,
  /** If `listed` has one hash: the visits of all sites that match it. */
  visits: 36,
  listed: 40,
  hits: (40 + 4 * SITES_MAX) as number,
  bytes: (40 + 8 * SITES_MAX) as number,
} as const;
export const CERTAIN = 0x10000;

/** `armed` has a bit for each rule that is in force. */
export const CONTROL: Readonly<Record<"armed" | "sites" | "rules" | "bytes", number>> = {
  armed: CLOCK.bytes,
  sites: 128,
  rules: 128 + SITES_MAX * SITE.bytes,
  bytes: 128 + SITES_MAX * SITE.bytes + RULES_MAX * RULE.bytes,
};

/** The offset of the slot that holds this version of the clock's setting. */
export function clockSlot(version: number): number {
  return CLOCK.slots + (version & 1) * CLOCK.slotBytes;
}

export function encodeClock({ sinceNs, skewNs, drift, jumpNs }: ClockSetting): Uint8Array {
  const slot = new DataView(new ArrayBuffer(CLOCK.slotBytes));
  for (const [i, value] of [sinceNs, skewNs, drift, jumpNs].entries()) slot.setFloat64(8 * i, value, true);
  return new Uint8Array(slot.buffer);
}

/** `file` has the first `CLOCK.bytes` of a control file. */
export function decodeClock(file: DataView, version: number): ClockSetting {
  const field = (i: number): number => file.getFloat64(clockSlot(version) + 8 * i, true);
  return { sinceNs: field(0), skewNs: field(1), drift: field(2), jumpNs: field(3) };
}

/** How far the member's monotonic clock is ahead at the host's time `nowNs`. */
export function skewAt({ sinceNs, skewNs, drift }: ClockSetting, nowNs: number): number {
  return skewNs + (nowNs - sinceNs) * drift;
}

/** The 32-bit FNV-1a hash of a site's ASCII name, made odd because 0 marks a free entry. */
export function siteHash(name: string): number {
  let hash = 0x811c9dc5;
  for (let i = 0; i < name.length; i++) hash = Math.imul(hash ^ name.charCodeAt(i), 0x01000193);
  return (hash | 1) >>> 0;
}
