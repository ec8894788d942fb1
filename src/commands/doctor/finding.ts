/** The result of one check of `faultline doctor`. `--json` prints it unchanged, so the field names are fixed. */
export interface Finding {
  readonly name: string;
  /** `poor`: present, but measurements or features suffer. */
  readonly state: "ok" | "poor" | "missing";
  /** Whether the quickstart requires it. */
  readonly needed: boolean;
  /** A description of what was found, or of what was tried. */
  readonly found: string;
  /** What it is needed for. */
  readonly enables: string;
  /** How to fix it; null if the state is `ok`. */
  readonly remedy: string | null;
  /** Machine-readable details (bytes, nanoseconds, versions); null where unknown. */
  readonly figures: Readonly<Record<string, string | number | null>>;
}
