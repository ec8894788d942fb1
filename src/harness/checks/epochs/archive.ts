/** The store of old writes of unknown outcome, which may still take effect. */
import type { CallRecord, OperationRecord } from "../../model/history.ts";

export interface ArchivedWrite {
  /** The name under which it is looked up. */
  readonly name: string;
  readonly record: OperationRecord | CallRecord;
}

export interface Archive {
  /** The writes that were added under this name, oldest first. */
  read(name: string): readonly ArchivedWrite[];
}
