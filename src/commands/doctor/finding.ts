/** The result of one check of `faultline doctor`. `--json` prints it as it is. */
export interface Prerequisite {
  readonly name: string;
  /** "poor" means that the requirement is present, but measurements or features suffer. */
  readonly state: "ok" | "poor" | "missing";
  /** Whether a first run cannot start without this requirement. */
  readonly needed: boolean;
  /** A description of what was found, or of what was tried. */
  readonly found: string;
  /** The features that depend on this requirement. */
  readonly enables: string;
  /** Advice on fixing the problem; null if `state` is "ok". */
  readonly remedy: string | null;
  /** Machine-readable details (bytes, nanoseconds, versions); null where unknown. */
  readonly figures: Readonly<Record<string, string | number | null>>;
}
