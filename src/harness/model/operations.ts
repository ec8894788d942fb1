/** The classes of key-value operation that the load generator can send, and their properties. */
import type { Capability } from "./capabilities.ts";

/** The properties of an operation class that the load generator, recorder, metrics and charts depend on. */
export interface Operation {
  /** The name shown in reports. */
  readonly label: string;
  /** The request kind that is recorded in the history. */
  readonly request: "get" | "put" | "delete";
  /** What it reads, if that read has a class in each mode. Null for every other class. */
  readonly read: ReadKind | null;
  /** Whether this is a serializable read, which a member serves locally without a quorum. */
  readonly serializable: boolean;
  /**
   * Whether this is a compare-and-swap: it writes if the key's mod revision is the last one seen, and otherwise does a
   * linearizable get.
   */
  readonly conditional: boolean;
  /** The variant of the request; null for a plain single-key get, put or delete. */
  readonly form: Form | null;
  /** Capabilities that the target must have; otherwise the plan is rejected before the run. */
  readonly requires: readonly Capability[];
  /** Chart colours for the light and the dark theme. */
  readonly colours: readonly [string, string];
}

/** The reads that have a class in each read mode: of one key, and of a range of keys, which is a list. */
const READ_KINDS = ["get", "range"] as const;
export type ReadKind = (typeof READ_KINDS)[number];

export type ReadMode = "linearizable" | "serializable";

/**
 * Variants of a get.
 * `range`: a range read, of which only the key most likely to reveal an anomaly is recorded.
 * `connect`: a get on a new connection, which is closed afterwards.
 */
export const GET_FORMS = ["range", "connect"] as const;
export type GetForm = (typeof GET_FORMS)[number];

/**
 * Variants of a put.
 * `look-back`: a transaction that puts the key and reads it at an earlier revision; it fails as a whole if that
 * revision is compacted.
 * `rewrite`: a transaction that deletes the open-ended range from the run's last key (only that key) and puts the key
 * again. etcd rejects a single-key delete and a put of the same key in one transaction.
 */
export const PUT_FORMS = ["look-back", "rewrite"] as const;
export type PutForm = (typeof PUT_FORMS)[number];

/** All request variants. In-memory histories store a variant as its index in this list. */
export const FORMS: readonly Form[] = [...GET_FORMS, ...PUT_FORMS];
export type Form = GetForm | PutForm;

/** The request type and read mode, by which all results are grouped. */
export type OperationClass = `get-${ReadMode}` | "range-serializable" | "put" | "delete" | "update" | "remove" | Form;

const SIMPLE = { read: null, serializable: false, conditional: false, form: null } as const;
const CONDITIONAL = { ...SIMPLE, conditional: true } as const;

/**
 * The single definition of every operation class that the load generator supports. kube-apiserver writes only by
 * compare-and-swap and sends no serializable reads, so the other classes require `etcd-api`.
 */
export const OPERATIONS: Readonly<Record<OperationClass, Operation>> = {
  "get-linearizable": {
    ...SIMPLE,
    label: "linearizable get",
    request: "get",
    read: "get",
    requires: ["range.key"],
    colours: ["#1f6fd1", "#6aa9f7"],
  },
  "get-serializable": {
    ...SIMPLE,
    label: "serializable get",
    request: "get",
    read: "get",
    serializable: true,
    requires: ["etcd-api", "range.serializable"],
    colours: ["#c2610a", "#f2a154"],
  },
  put: {
    ...SIMPLE,
    label: "put",
    request: "put",
    requires: ["etcd-api", "put.create", "put.overwrite"],
    colours: ["#22845a", "#5ccb96"],
  },
  delete: {
    ...SIMPLE,
    label: "delete",
    request: "delete",
    requires: ["etcd-api", "delete.key"],
    colours: ["#8a4fb8", "#c79bec"],
  },
  update: {
    ...CONDITIONAL,
    label: "update (txn)",
    request: "put",
    requires: ["txn.update"],
    colours: ["#0b7a83", "#58c6cf"],
  },
  remove: {
    ...CONDITIONAL,
    label: "delete (txn)",
    request: "delete",
    requires: ["txn.delete"],
    colours: ["#a8438f", "#ee97d8"],
  },
  range: {
    ...SIMPLE,
    label: "range",
    request: "get",
    read: "range",
    form: "range",
    requires: ["range.prefix", "range.interval"],
    colours: ["#7a6a00", "#d8c24a"],
  },
  "range-serializable": {
    ...SIMPLE,
    label: "serializable range",
    request: "get",
    read: "range",
    serializable: true,
    form: "range",
    requires: ["etcd-api", "range.serializable", "range.prefix", "range.interval"],
    colours: ["#5548c8", "#a9a1f5"],
  },
  connect: {
    ...SIMPLE,
    label: "get (new connection)",
    request: "get",
    form: "connect",
    requires: ["range.key"],
    colours: ["#5b6470", "#b3bdc9"],
  },
  "look-back": {
    ...SIMPLE,
    label: "put and historical get (txn)",
    request: "put",
    form: "look-back",
    requires: ["etcd-api", "txn.several-writes", "range.revision"],
    colours: ["#8a5a2b", "#d9a878"],
  },
  rewrite: {
    ...SIMPLE,
    label: "delete and put (txn)",
    request: "put",
    form: "rewrite",
    // The open-ended delete would remove other clients' keys from a shared store.
    requires: ["own-cluster", "etcd-api", "txn.several-writes", "delete.range", "range.from-key"],
    colours: ["#3d6b2f", "#9ccf8a"],
  },
};

/** The classes in table order. The load generator identifies a class by its index here. */
export const OPERATION_CLASSES: readonly OperationClass[] = Object.keys(OPERATIONS) as OperationClass[];

/** The classes of serializable reads, which have a staleness. */
export const SERIALIZABLE_CLASSES: readonly OperationClass[] = READ_KINDS.map((kind) =>
  readClass(kind, "serializable"),
);

export function readClass(kind: ReadKind, mode: ReadMode): OperationClass {
  const name = OPERATION_CLASSES.find((one) => OPERATIONS[one].read === kind && readModeOf(one) === mode);
  if (name === undefined) throw new Error(`no class is a ${mode} ${kind}`);
  return name;
}

/** The two classes that a comparison of the read modes sets side by side. */
export function readClasses(kind: ReadKind): readonly [linearizable: OperationClass, serializable: OperationClass] {
  return [readClass(kind, "linearizable"), readClass(kind, "serializable")];
}

/** The kinds of read whose modes a result sets side by side: gets, and ranges if some were serializable. */
export function comparedKinds(sent: readonly OperationClass[]): readonly ReadKind[] {
  return READ_KINDS.filter((kind) => kind === "get" || sent.includes(readClass(kind, "serializable")));
}

/** The kinds of read that `sent` has in both modes. */
export function kindsInBothModes(sent: readonly (OperationClass | null)[]): readonly ReadKind[] {
  return READ_KINDS.filter((kind) => readClasses(kind).every((name) => sent.includes(name)));
}

export function readModeOf(name: OperationClass): ReadMode {
  return OPERATIONS[name].serializable ? "serializable" : "linearizable";
}

/** Orders the classes that write before those that only read. */
export function writesFirst(a: OperationClass, b: OperationClass): number {
  return Number(OPERATIONS[a].request === "get") - Number(OPERATIONS[b].request === "get");
}
