/**
 * Codecs and reflection for the subset of protobuf's wire format (protobuf.dev, "Encoding") that etcd's messages need.
 * 64-bit fields come in two kinds. Ids (`jstype = JS_STRING` in the .proto) are `bigint`s that keep all 64 bits. All
 * others are `number`s, which saturate at the safe integer range when read and must be safe integers when written.
 * If a scalar, sub-message or oneof occurs twice, the last occurrence is used. Sub-messages are replaced rather than
 * merged, since no encoder in use splits them. Unknown fields are dropped.
 */
import type { Codec } from "../base/codec.ts";
import { BoundedReader, Reader } from "./reader.ts";
import { Writer } from "./writer.ts";

/** Reflection data for one field, used to convert any message to and from JSON. */
export interface FieldInfo {
  /** The field's name in the .proto file. */
  readonly name: string;
  readonly number: number;
  /** The TypeScript property name or, for a member of a oneof, its `kind`. */
  readonly key: string;
  readonly type: "bool" | "uint32" | "int64" | "uint64" | "string" | "bytes" | "enum" | "message";
  readonly repeated?: true;
  /** Set for 64-bit ids, which are represented as `bigint`. */
  readonly big?: true;
  /** For a member of a oneof, the property that holds the oneof. */
  readonly oneof?: string;
  /** The codec of a message-typed field. */
  readonly message?: MessageCodec<unknown>;
  /** The names and numbers of an enum-typed field. */
  readonly values?: Readonly<Record<string, number>>;
}

/** A codec that can also create a message with default values, and list its fields in field-number order. */
export interface MessageCodec<Message> extends Codec<Message> {
  create(partial?: Partial<Message>): Message;
  fields(): readonly FieldInfo[];
  /** Like `decode`, but throws `CodecError` for more than `fieldsMax` fields, counting nested ones. */
  decodeBounded(bytes: Uint8Array, fieldsMax: number): Message;
}

/** Returns a field's value, or undefined if it is a oneof member that is not set. */
export function valueIn({ key, oneof }: FieldInfo, message: unknown): unknown {
  const object = message as Readonly<Record<string, unknown>>;
  if (oneof === undefined) return object[key];
  const member = object[oneof] as { readonly kind: string; readonly value: unknown } | null;
  return member?.kind === key ? member.value : undefined;
}

/** Returns the .proto name of an enum value, or null if the value is unknown. */
export function nameOfValue(values: Readonly<Record<string, number>>, value: unknown): string | null {
  return Object.entries(values).find(([, number]) => number === value)?.[0] ?? null;
}

// Encoding is synchronous and never calls back, so one writer serves every message of the thread.
const sharedWriter = new Writer();

/** Encodes the tag and length that precede a bytes field or an already encoded sub-message. */
export function fieldPrefix(tag: number, length: number): Uint8Array {
  sharedWriter.reset();
  sharedWriter.uint32(tag, length);
  return sharedWriter.take();
}

/**
 * Builds a codec from a message's generated functions. The result of `encode` may share its ArrayBuffer with other
 * small messages: it may be kept and read, but must not be modified or transferred to another thread.
 */
export function messageCodec<Message>(
  read: (reader: Reader) => Message,
  write: (writer: Writer, message: Message) => void,
  create: (partial?: Partial<Message>) => Message,
  fields: () => readonly FieldInfo[],
): MessageCodec<Message> {
  return {
    encode(message) {
      sharedWriter.reset(); // a failed assertion may have left a partial message
      write(sharedWriter, message);
      return sharedWriter.take();
    },
    decode(bytes) {
      return read(new Reader(bytes));
    },
    decodeBounded(bytes, fieldsMax) {
      // A field takes at least one byte, so small messages need no counting.
      return read(bytes.length <= fieldsMax ? new Reader(bytes) : new BoundedReader(bytes, fieldsMax));
    },
    create,
    fields,
  };
}
