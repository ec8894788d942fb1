/** The form in which a carry has records. Plain operations, which most are, take a fifth of their usual JSON. */
import { RecordError } from "../../history/fields.ts";
import { HEAP_BYTES } from "../../history/limits.ts";
import { ListDecoder, ListEncoder, type ListLine } from "../../history/list-differences.ts";
import type { Operations } from "../../history/operations.ts";
import { bytesOf, bytesSavedBy, fitsHeap, type ObjectRecord } from "../../history/record-lists.ts";
import type { DeliveriesRecord, OperationRecord, WatchEventRecord } from "../../model/history.ts";

export interface PackedRecords {
  readonly operations: PackedOperation[];
  /** Only carries of version 1 have `event` records. */
  readonly events: (DeliveriesRecord | WatchEventRecord)[];
  readonly others: ObjectRecord[];
  /** The lists as differences, between `packLists` and `unpackLists`. Otherwise they are among `others`. */
  readonly lists?: readonly ListLine[];
}

type PackedOperation = OperationRecord | PlainOperation;

/** A successful get or put. The model does not need its scheduled start. */
type PlainOperation = [
  kind: "get" | "local" | "put",
  id: number,
  client: number,
  member: string,
  phase: string,
  key: string,
  startNs: number,
  tookNs: number,
  revision: number,
  value?: string,
  createRevision?: number,
  modRevision?: number,
  version?: number,
];

export function noRecords(): PackedRecords {
  return { operations: [], events: [], others: [] };
}

/** JSON would repeat each pair that lists share. */
export function packLists(records: PackedRecords): PackedRecords {
  const encoder = new ListEncoder();
  const lists = records.others.flatMap((record) => (record.type === "list" ? [...encoder.lines(record)] : []));
  return { ...records, others: records.others.filter(({ type }) => type !== "list"), lists };
}

/** Throws `RecordError` if the lists are damaged, or would take more than `bytesMax`. */
export function unpackLists({ lists = [], ...records }: PackedRecords, bytesMax: number = HEAP_BYTES): PackedRecords {
  const others = [...records.others];
  let bytes = 0;
  const admitList = (listBytes: number): void => {
    const { sharedKeys } = decoder;
    if (!fitsHeap(bytes + listBytes - bytesSavedBy(sharedKeys), sharedKeys, bytesMax))
      throw new RecordError("too many listed keys for Node's heap");
  };
  const decoder = new ListDecoder({ admitList });
  for (const line of lists) {
    const list = decoder.read(line);
    if (list === null) continue;
    bytes += bytesOf(list);
    others.push(list);
  }
  return { ...records, others };
}

export function packOperation(operations: Operations, row: number): PackedOperation {
  if (!operations.isPlainSuccess(row) || operations.isDelete(row)) return operations.record(row);
  const { members, phases, keys, values } = operations.texts;
  const readKind = operations.isSerializable(row) ? "local" : "get";
  const startNs = operations.startNs.get(row);
  const packed: PlainOperation = [
    operations.isGet(row) ? readKind : "put",
    operations.id.get(row),
    operations.client.get(row),
    members.text(operations.member.get(row)),
    phases.text(operations.phase.get(row)),
    keys.text(operations.key.get(row)),
    startNs,
    operations.endNs.get(row) - startNs,
    operations.revision.get(row),
  ];
  const kv = operations.observed(row);
  if (kv !== null) packed.push(kv.value, kv.createRevision, kv.modRevision, kv.version);
  else if (!operations.isGet(row)) packed.push(values.text(operations.value.get(row)));
  return packed;
}

export function addPacked(operations: Operations, packed: PackedOperation): void {
  if (!Array.isArray(packed)) {
    operations.add(packed);
    return;
  }
  const [kind, id, client, member, phase, key, startNs, tookNs, revision, value, create = 0, mod = 0, version = 0] =
    packed;
  const { members, phases, keys, values } = operations.texts;
  const traits = { request: kind === "put" ? "put" : "get", serializable: kind === "local", form: null } as const;
  const row = operations.begin(
    client,
    members.code(member),
    phases.code(phase),
    keys.code(key),
    startNs,
    startNs,
    traits,
  );
  operations.id.set(row, id);
  operations.complete(row, startNs + tookNs, revision);
  if (value === undefined) return;
  if (kind === "put") operations.value.set(row, values.code(value));
  else operations.setResult(row, values.code(value), create, mod, version);
}
