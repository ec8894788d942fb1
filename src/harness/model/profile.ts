/** What the two formats of CPU profiles have in common. */

/** A function in a profile. */
export interface Frame {
  readonly name: string;
  /** The source file as the profile has it; empty for native code. */
  readonly file: string;
  /** The line at which the function starts; 0 if unknown. */
  readonly line: number;
}

/** The samples that were taken with one call stack. */
export interface Stack {
  /** The running function first, then its callers. */
  readonly frames: readonly Frame[];
  readonly samples: number;
}

/** Profiles of one program, merged into one. Its size is bounded by the program's distinct call stacks. */
export interface MergedProfile {
  /** Adds a profile in this format. Throws if it is malformed. */
  add(bytes: Uint8Array): void;
  /** The wall time that the added profiles cover. */
  readonly durationNs: number;
  /** The stacks in which the program used CPU. */
  stacks(): readonly Stack[];
  encode(): Uint8Array;
}

export interface ProfileFormat {
  readonly extension: string;
  /** Where a server that was started with --enable-pprof serves this format. It takes `?seconds=N`. */
  readonly urlPath: string;
  create(): MergedProfile;
}

/** One member's profile of one phase. */
export interface MemberProfile {
  /** The phase's folder, such as "2-steady". */
  readonly phase: string;
  readonly member: string;
  readonly format: ProfileFormat;
  readonly profile: MergedProfile;
}
