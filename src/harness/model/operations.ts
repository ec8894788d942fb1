import type { Capability } from "./capabilities.ts";

/** A class of operations, as everything that sends, records, counts or draws it needs to know it. */
export interface Operation {
  /** What people read. */
  readonly label: string;
  /** What is asked of the store, and stands in the history. */
  readonly request: "get" | "put" | "delete";
  /** A read that the member asked may answer alone. */
  readonly serializable: boolean;
  /** A transaction: done if the key's MOD_REVISION is what was seen last, else a linearizable get. */
  readonly conditional: boolean;
  /** What else there is to it; null: that key alone is read, put or deleted. */
  readonly form: Form | null;
  /** A plan whose target lacks one is refused before the run. */
  readonly needs: readonly Capability[];
  /** Its colour on the page, light and dark. */
  readonly colours: readonly [string, string];
}

/**
 * `range`: of all keys that a range showed, the one that tells most about whether the answer is right; the others leave no trace in the history.
 * `connect`: on a connection made for it, which ends with it.
 */
export const GET_FORMS = ["range", "connect"] as const;
export type GetForm = (typeof GET_FORMS)[number];

/**
 * `look-back`: a transaction that puts, and reads the key as it was at an earlier revision; without that revision it does neither.
 * `rewrite`: a transaction that deletes everything from the run's last key on, which is that key alone, and puts it again. A transaction
 * that deletes just one key and puts it etcd refuses.
 */
export const PUT_FORMS = ["look-back", "rewrite"] as const;
export type PutForm = (typeof PUT_FORMS)[number];

/** Histories in memory know a form by its place. */
export const FORMS: readonly Form[] = [...GET_FORMS, ...PUT_FORMS];
export type Form = GetForm | PutForm;

/** Request type and read mode: how results are grouped everywhere. */
export type OperationClass = "get-linearizable" | "get-serializable" | "put" | "delete" | "update" | "remove" | Form;

const SIMPLE = { serializable: false, conditional: false, form: null, needs: [] } as const;
const CONDITIONAL = { ...SIMPLE, conditional: true } as const;

/** What the load driver can do. The one place that says what each class is: who needs to know reads it here. */
export const OPERATIONS: Readonly<Record<OperationClass, Operation>> = {
  "get-linearizable": { ...SIMPLE, label: "linearizable get", request: "get", colours: ["#1f6fd1", "#6aa9f7"] },
  "get-serializable": {
    ...SIMPLE,
    label: "serializable get",
    request: "get",
    serializable: true,
    colours: ["#c2610a", "#f2a154"],
  },
  put: { ...SIMPLE, label: "put", request: "put", colours: ["#22845a", "#5ccb96"] },
  delete: { ...SIMPLE, label: "delete", request: "delete", colours: ["#8a4fb8", "#c79bec"] },
  update: { ...CONDITIONAL, label: "update (txn)", request: "put", colours: ["#0b7a83", "#58c6cf"] },
  remove: { ...CONDITIONAL, label: "delete (txn)", request: "delete", colours: ["#a8438f", "#ee97d8"] },
  range: { ...SIMPLE, label: "range", request: "get", form: "range", colours: ["#7a6a00", "#d8c24a"] },
  connect: { ...SIMPLE, label: "new client's get", request: "get", form: "connect", colours: ["#5b6470", "#b3bdc9"] },
  "look-back": {
    ...SIMPLE,
    label: "put with a look back (txn)",
    request: "put",
    form: "look-back",
    colours: ["#8a5a2b", "#d9a878"],
  },
  rewrite: {
    ...SIMPLE,
    label: "delete and put (txn)",
    request: "put",
    form: "rewrite",
    // What it deletes is everything from its key on.
    needs: ["own-cluster"],
    colours: ["#3d6b2f", "#9ccf8a"],
  },
};

/** In the order of the table: a class's place is its number while load runs. */
export const OPERATION_CLASSES: readonly OperationClass[] = Object.keys(OPERATIONS) as OperationClass[];
