/**
 * Converts messages to and from JSON as etcd's gateway does: protobuf's standard mapping (protobuf.dev, "ProtoJSON
 * Format") with the field names of the .proto.
 */

import { JsonError, JsonScanner } from "./json-scanner.ts";
import { NESTING_MAX } from "./reader.ts";
import { type FieldInfo, type MessageCodec, nameOfValue, valueIn } from "./wire.ts";

interface Schema {
  readonly fields: readonly FieldInfo[];
  /** Fields by their .proto name and by its camelCase form. */
  readonly byName: ReadonlyMap<string, FieldInfo>;
}

const schemas = new Map<MessageCodec<unknown>, Schema>();

function schemaOf(codec: MessageCodec<unknown>): Schema {
  let schema = schemas.get(codec);
  if (schema === undefined) {
    const fields = codec.fields();
    const names = fields.flatMap((field) => [[camelCase(field.name), field] as const, [field.name, field] as const]);
    schema = { fields, byName: new Map(names) };
    schemas.set(codec, schema);
  }
  return schema;
}

/** Serializes a message, omitting fields that are zero, empty or absent. */
export function toJson<Message>(codec: MessageCodec<Message>, message: Message): string {
  const parts: string[] = [];
  for (const field of schemaOf(codec).fields) {
    const value = valueIn(field, message);
    if (value === undefined || isOmitted(field, value)) continue;
    const text = field.repeated
      ? `[${(value as readonly unknown[]).map((item) => valueText(field, item)).join(",")}]`
      : valueText(field, value);
    parts.push(`"${field.name}":${text}`);
  }
  return `{${parts.join(",")}}`;
}

/** Whether JSON leaves the field out: it has its zero value, and is not the chosen member of a oneof. */
export function isOmitted(field: FieldInfo, value: unknown): boolean {
  if (field.oneof !== undefined) return false;
  if (value instanceof Uint8Array || typeof value === "string" || Array.isArray(value)) return value.length === 0;
  return value === null || value === 0 || value === 0n || value === false;
}

/** Serializes one value of a field, or one item of a repeated field. */
export function valueText(field: FieldInfo, value: unknown): string {
  switch (field.type) {
    case "message":
      return toJson(field.message as MessageCodec<unknown>, value);
    case "bytes":
      return `"${base64Of(value as Uint8Array)}"`;
    case "int64":
    case "uint64":
      return `"${value}"`;
    case "enum": {
      const name = nameOfValue(field.values ?? {}, value);
      return name === null ? String(value) : `"${name}"`;
    }
    default:
      return JSON.stringify(value);
  }
}

export function base64Of(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString("base64");
}

/**
 * Parses one message. Accepts .proto and camelCase field names and quoted numbers, and ignores unknown fields. Throws
 * `JsonError`.
 */
export function fromJson<Message>(codec: MessageCodec<Message>, text: string): Message {
  const json = new JsonScanner(text);
  const message = readMessage(codec, json, 0) as Message;
  if (!json.isAtEnd()) throw json.unexpected();
  return message;
}

/** Like `fromJson`, for one or more concatenated messages, each parsed on demand. */
export function* eachFromJson<Message>(codec: MessageCodec<Message>, text: string): Generator<Message, void> {
  const json = new JsonScanner(text);
  do yield readMessage(codec, json, 0) as Message;
  while (!json.isAtEnd());
}

function readMessage(codec: MessageCodec<unknown>, json: JsonScanner, depth: number): unknown {
  if (!json.take("{")) throw json.isAtEnd() ? json.unexpected() : new JsonError("expected an object");
  // Use the protobuf decoder's nesting limit, so that JSON accepts exactly the messages that gRPC accepts.
  if (depth > NESTING_MAX) throw new JsonError("messages are nested too deeply");
  if (json.take("}")) return codec.create();
  const { byName } = schemaOf(codec);
  const message: Record<string, unknown> = {};
  const seen: FieldInfo[] = [];
  do {
    const name = json.key();
    const field = byName.get(name);
    if (field === undefined) {
      json.skipValue();
      continue;
    }
    if (seen.includes(field)) throw new JsonError(`duplicate field "${name}"`);
    seen.push(field);
    if (json.take("null")) continue;
    if (field.oneof !== undefined) {
      if (message[field.oneof] !== undefined) throw new JsonError(`more than one of "${field.oneof}"`);
      message[field.oneof] = { kind: field.key, value: readValue(field, json, depth) };
    } else message[field.key] = field.repeated ? readList(field, json, depth) : readValue(field, json, depth);
  } while (json.continues("}"));
  return codec.create(message);
}

function readList(field: FieldInfo, json: JsonScanner, depth: number): unknown[] {
  if (!json.take("[")) throw expected(field, "a list");
  const items: unknown[] = [];
  if (json.take("]")) return items;
  do items.push(readValue(field, json, depth));
  while (json.continues("]"));
  return items;
}

function readValue(field: FieldInfo, json: JsonScanner, depth: number): unknown {
  switch (field.type) {
    case "message":
      return readMessage(field.message as MessageCodec<unknown>, json, depth + 1);
    case "bool":
      if (json.take("true")) return true;
      return json.take("false") ? false : fail(expected(field, "true or false"));
    case "string":
      return json.string() ?? fail(expected(field, "a string"));
    case "bytes": {
      const text = json.string();
      if (text === null || !isBase64(text)) throw expected(field, "base64");
      const bytes = Buffer.from(text, "base64");
      return new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length);
    }
    case "enum": {
      const name = json.string();
      const number = name === null ? Number(json.number() ?? Number.NaN) : field.values?.[name];
      // An unnamed enum number is accepted if it fits in 32 bits.
      if (typeof number !== "number" || (number | 0) !== number)
        throw expected(field, `one of ${Object.keys(field.values ?? {}).join(", ")}`);
      return number;
    }
    default:
      return readInteger(field, json) ?? fail(expected(field, "an integer"));
  }
}

function expected({ name }: FieldInfo, what: string): JsonError {
  return new JsonError(`"${name}": expected ${what}`);
}

/** Accepts the standard and the URL-safe alphabet, with complete padding or none. */
function isBase64(text: string): boolean {
  return /^[\w+/-]*={0,2}$/.test(text) && text.length % 4 !== 1 && (text.length % 4 === 0 || !text.endsWith("="));
}

/**
 * Reads an integer, or returns null if it is invalid. Values other than ids saturate at the safe integer range, as in
 * the wire decoder.
 */
function readInteger({ type, big }: FieldInfo, json: JsonScanner): number | bigint | null {
  const text = json.string() ?? plainDigits(json.number());
  if (text === null || !/^-?\d{1,20}$/.test(text)) return null;
  const number = BigInt(text);
  const fits = type === "int64" ? BigInt.asIntN(64, number) : BigInt.asUintN(type === "uint64" ? 64 : 32, number);
  if (fits !== number) return null;
  return big ? number : Math.min(Number.MAX_SAFE_INTEGER, Math.max(Number.MIN_SAFE_INTEGER, Number(number)));
}

/** Normalizes 1e3 and 1000.0 to "1000". Returns null unless such a literal is a safe integer. */
function plainDigits(literal: string | null): string | null {
  if (literal === null || !/[.eE]/.test(literal)) return literal;
  return Number.isSafeInteger(Number(literal)) ? String(Number(literal)) : null;
}

function fail(error: Error): never {
  throw error;
}

function camelCase(name: string): string {
  return name.replace(/_([a-z])/g, (_, letter: string) => letter.toUpperCase());
}
