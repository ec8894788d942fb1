/**
 * Turns what a caller passes into a complete request message: strings become UTF-8, and neither wrong types nor
 * unknown fields get past it.
 */

import type { FieldInfo, MessageCodec } from "../proto/wire.ts";
import { isObject, Known, typeName, wrongType } from "./options.ts";
import { isPassedOn } from "./passed-on.ts";

/** A key, value or name. A string stands for its UTF-8 encoding. */
export type Bytes = Uint8Array | string;

/** A message as callers write it: every field is optional, and bytes fields also take strings. */
export type Input<Message> = { readonly [Key in keyof Message]?: InputValue<Message[Key]> };

type InputValue<Value> = Value extends Uint8Array
  ? Bytes
  : Value extends readonly (infer Item)[]
    ? readonly InputValue<Item>[]
    : Value extends { readonly kind: infer Kind; readonly value: infer Member }
      ? { readonly kind: Kind; readonly value: InputValue<Member> }
      : Value extends object
        ? Input<Value>
        : Value;

type Fields = Readonly<Record<string, unknown>>;

/** The fields of one message type, arranged for checking. */
interface Schema {
  readonly properties: Known<Fields>;
  /** The fields to type-check. Excludes booleans, since the encoder only tests whether they are truthy. */
  readonly fields: readonly FieldInfo[];
  /** The members of each oneof, keyed by the property that holds it. */
  readonly oneofs: readonly (readonly [string, readonly FieldInfo[]])[];
}

const ONEOF_PROPERTIES = new Known<Fields>({ kind: true, value: true }, "field");

const ID_MIN = -(2n ** 63n);
const ID_MAX = 2n ** 64n - 1n;

/**
 * The longest delay that `setTimeout` accepts, about 25 days.
 * @internal
 */
export const TIMEOUT_MAX_MS: number = 2 ** 31 - 1;

const schemas = new Map<MessageCodec<unknown>, Schema>();
const utf8 = new TextEncoder();

/**
 * The complete message for `input`, nested messages included; `input` is not modified. Throws TypeError, naming `label`
 * and the field, for an unknown field or a value of the wrong type.
 * @internal
 */
export function toMessage<Message>(codec: MessageCodec<Message>, input: unknown, label: string): Message {
  if (!isObject(input)) throw wrongType(label, "an object", input);
  const schema = schemaOf(codec as MessageCodec<unknown>);
  requireKnown(schema.properties, input, label);
  const message = codec.create(input) as Record<string, unknown>;
  for (const field of schema.fields) {
    const given = message[field.key];
    const value = field.repeated ? toList(field, given, label) : toValue(field, given, label);
    if (value !== given) message[field.key] = value;
  }
  for (const [property, members] of schema.oneofs) {
    const given = message[property] as { readonly kind?: unknown; readonly value?: unknown } | null;
    if (given === null) continue;
    const member = members.find(({ key }) => key === given.kind);
    if (member === undefined)
      throw new TypeError(`${label}: ${property}.kind must be one of ${members.map(({ key }) => key).join(", ")}`);
    requireKnown(ONEOF_PROPERTIES, given, `${label}: ${property}`);
    const value = toValue(member, given.value ?? undefined, label);
    if (value !== given.value) message[property] = { kind: member.key, value };
  }
  return message as Message;
}

/** @internal */
export function isFieldOf(codec: MessageCodec<unknown>, name: string): boolean {
  return schemaOf(codec).properties.has(name);
}

/**
 * Throws TypeError, naming `label` and `name`, for anything but a string or a Uint8Array.
 * @internal
 */
export function toBytes(value: unknown, label: string, name: string): Uint8Array {
  if (value instanceof Uint8Array) return value;
  if (typeof value === "string") return utf8.encode(value);
  // `instanceof` misses a Uint8Array of another realm, as under Jest.
  if (ArrayBuffer.isView(value) && typeName(value) === "Uint8Array") return value as Uint8Array;
  throw wrongType(`${label}: ${name}`, "a string or a Uint8Array", value);
}

/**
 * A lease or member ID. Throws TypeError, naming `label` and `name`, for anything but a bigint of 64 bits or its text.
 * @internal
 */
export function toId(value: unknown, label: string, name: string): bigint {
  // JSON has no bigint, so IDs are often kept as strings.
  const id = typeof value === "string" && /^(?:-?\d+|0x[\da-f]+)$/i.test(value) ? BigInt(value) : value;
  if (typeof id !== "bigint") throw wrongType(`${label}: ${name}`, "a bigint", value);
  // The encoder would truncate it to 64 bits, which is a different ID.
  if (id < ID_MIN || id > ID_MAX) throw new TypeError(`${label}: ${name} must fit into 64 bits`);
  return id;
}

/**
 * A timeout in milliseconds, at most `TIMEOUT_MAX_MS`. Throws TypeError, naming `name`, for NaN or another type.
 * @internal
 */
export function toTimeoutMs(value: unknown, name = "timeoutMs"): number {
  if (typeof value !== "number") throw wrongType(name, "a number", value);
  if (Number.isNaN(value)) throw new TypeError(`${name} must be a number (got NaN)`);
  return Math.min(value, TIMEOUT_MAX_MS);
}

function toList(field: FieldInfo, given: unknown, label: string): readonly unknown[] {
  if (!Array.isArray(given)) throw wrongType(`${label}: ${field.key}`, "an array", given);
  // Holes and nulls are errors in a list: only a single sub-message may be absent.
  return Array.from(given, (item) => toValue(field, item ?? undefined, label));
}

function toValue({ key, type, big, message }: FieldInfo, value: unknown, label: string): unknown {
  switch (type) {
    case "bytes":
      return toBytes(value, label, key);
    case "message":
      return value === null ? null : toMessage(message as MessageCodec<unknown>, value, `${label}: ${key}`);
    case "bool":
      return value;
    case "string":
      if (typeof value === "string") return value;
      throw wrongType(`${label}: ${key}`, "a string", value);
    default:
      if (big) return toId(value, label, key);
      if (Number.isSafeInteger(value)) return value;
      throw wrongType(`${label}: ${key}`, "a safe integer", value);
  }
}

function schemaOf(codec: MessageCodec<unknown>): Schema {
  let schema = schemas.get(codec);
  if (schema === undefined) {
    const all = codec.fields();
    const oneofs = new Set(all.flatMap(({ oneof }) => oneof ?? []));
    schema = {
      properties: new Known<Fields>(Object.fromEntries(all.map(({ key, oneof }) => [oneof ?? key, true])), "field"),
      fields: all.filter(({ type, oneof }) => type !== "bool" && oneof === undefined),
      oneofs: [...oneofs].map((property) => [property, all.filter(({ oneof }) => oneof === property)]),
    };
    schemas.set(codec, schema);
  }
  return schema;
}

function requireKnown(known: Known<Fields>, input: object, label: string): void {
  const name = known.firstUnknown(input, isPassedOn);
  if (name !== null) throw known.refusal(name, label);
}
