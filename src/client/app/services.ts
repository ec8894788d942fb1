/** Service records, in the format of the package `naming/endpoints` of etcd's Go client, and `etcd.discover`. */
import { Mirror } from "./mirror.ts";
import { asText, type KeyRange, type Scope } from "./scope.ts";

/** One instance of a service. */
export interface ServiceRecord {
  readonly address: string;
  /** The JSON value that the instance registered with; null if none. */
  readonly metadata: unknown;
}

/** The live instances of a service, by the key of their record. Keys that hold no valid record are left out. */
export class Service extends Mirror<ServiceRecord> {
  /** @internal */
  constructor(scope: Scope<unknown>, range: KeyRange) {
    super(scope, range, parseRecord);
  }

  /** The instances' addresses, sorted and without duplicates. */
  get addresses(): string[] {
    return [...new Set(Array.from(this.values(), ({ address }) => address))].sort();
  }
}

/**
 * Throws TypeError if the metadata is not JSON.
 * @internal
 */
export function formatRecord({ address, metadata }: ServiceRecord): string {
  return JSON.stringify({ Op: 0, Addr: address, Metadata: metadata });
}

function parseRecord(bytes: Uint8Array): ServiceRecord | null {
  try {
    const { Addr: address, Metadata: metadata = null } = JSON.parse(asText(bytes));
    return typeof address === "string" ? { address, metadata } : null;
  } catch {
    return null;
  }
}
