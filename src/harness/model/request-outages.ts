/** The gaps between the successes of requests, as `samples.json` stores them for an interval, a member or a side. */
import type { OperationClass } from "./operations.ts";

/** An operation class, or all of them together. */
export type OutageSubject = OperationClass | "requests";

/**
 * The longest gaps between successes that overlap an interval. Open loops only. A gap is idle, and no outage, if no
 * request failed, was dropped or waited long in it. Up to 0.9.0, every gap counted as an outage. Up to 0.10.0, an
 * interval that ends at a fault also has the outage that the fault caused.
 */
export interface RequestOutages {
  /** Per class that was sent, the longest outage, or 0. */
  readonly outagesNs: Readonly<Partial<Record<OperationClass, number>>>;
  /** The longest outage of all classes together. Absent for closed loops, and in runs of earlier versions. */
  readonly outageNs?: number;
  /** The longest idle gap of each subject, if longer than its outage, or than its part within the faults. */
  readonly idleGapsNs?: Readonly<Partial<Record<OutageSubject, number>>>;
  /**
   * For intervals with faults, the longest part of an outage that lay within them, per class for which that is shorter
   * than its outage. Absent if there is none, for a side, and up to 0.10.0.
   */
  readonly outagesWithinNs?: Readonly<Partial<Record<OperationClass, number>>>;
  /** The outages that lasted until the heal, which makes them lower bounds. Up to 0.9.0, only sides had this. */
  readonly outagesUntilHeal?: readonly OutageSubject[];
  /** The outages that lasted until the end of the load, which makes them lower bounds. Absent up to 0.9.0. */
  readonly unendedOutages?: readonly OutageSubject[];
}
