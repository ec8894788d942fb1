/** Formats a KV request for the log, in protobuf's text format and without its values. */
import { type FieldInfo, type MessageCodec, nameOfValue, valueIn } from "../../../proto/wire.ts";

const TEXT_MAX_CHARACTERS = 4_096;
/** The only bytes that are shown. Of all other bytes and strings, the text has just the size. */
const SHOWN_BYTES: ReadonlySet<string> = new Set(["key", "range_end"]);

/** Returns, for example, `key:"a" value_size:3`. A long text is cut off, and ends with "...". */
export function requestText(codec: MessageCodec<unknown>, request: unknown): string {
  let text = "";
  for (const part of partsOf(codec, request)) {
    text += text === "" || text.endsWith("{") || part === "}" ? part : ` ${part}`;
    if (text.length > TEXT_MAX_CHARACTERS) return `${text.slice(0, TEXT_MAX_CHARACTERS)}...`;
  }
  return text;
}

function* partsOf(codec: MessageCodec<unknown>, message: unknown): Generator<string, void> {
  for (const field of codec.fields()) {
    const value = valueIn(field, message);
    for (const item of field.repeated ? (value as readonly unknown[]) : [value]) {
      if (item === undefined || item === null) continue;
      if (field.message !== undefined) {
        yield `${field.name}:{`;
        yield* partsOf(field.message, item);
        yield "}";
      } else if (field.oneof !== undefined || !isDefault(item)) yield scalarText(field, item);
    }
  }
}

function isDefault(value: unknown): boolean {
  return value instanceof Uint8Array ? value.length === 0 : !value;
}

function scalarText({ name, type, values }: FieldInfo, value: unknown): string {
  if (SHOWN_BYTES.has(name)) return `${name}:"${escaped(value as Uint8Array)}"`;
  if (type === "bytes" || type === "string") return `${name}_size:${(value as Uint8Array | string).length}`;
  return `${name}:${(values && nameOfValue(values, value)) ?? value}`;
}

function escaped(bytes: Uint8Array): string {
  return Buffer.from(bytes.subarray(0, TEXT_MAX_CHARACTERS))
    .toString("latin1")
    .replace(/["\\]/g, "\\$&")
    .replace(/[^ -~]/g, (byte) => `\\x${byte.charCodeAt(0).toString(16).padStart(2, "0")}`);
}
