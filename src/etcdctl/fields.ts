/** The `-w fields` output format. */

import { type Event, EventType, KeyValue } from "../proto/gen/mvccpb.ts";
import { type FieldInfo, type MessageCodec, nameOfValue, valueIn } from "../proto/wire.ts";
import type { Context } from "./context.ts";
import { encodeLosslessly } from "./raw-bytes.ts";

type Style = Pick<Context["flags"], "hex" | "compat">;

/** Repeated fields whose values are printed on one line. */
const LISTS: ReadonlySet<string> = new Set(["roles", "users"]);
/** Repeated messages that are each followed by an empty line. */
const PARAGRAPHS: ReadonlySet<string> = new Set(["members", "alarms"]);
/** Values that are omitted: an empty error, and in 3.7 the zero revision of responses that do not concern keys. */
const OMITTED: Readonly<Record<Style["compat"], Readonly<Record<string, unknown>>>> = {
  "3.4": { error: "" },
  "3.7": { error: "", revision: 0 },
};
const NAMES: Readonly<Record<string, string>> = { alarm: "AlarmType", keys: "Key" };
const ESCAPES: Readonly<Record<string, string>> = {
  "\x07": "\\a",
  "\b": "\\b",
  "\f": "\\f",
  "\n": "\\n",
  "\r": "\\r",
  "\t": "\\t",
  "\v": "\\v",
  '"': '\\"',
  "\\": "\\\\",
};

/** Formats a response with one value per line. With `style.hex`, IDs are in hexadecimal, padded as in Go. */
export function fieldLines<Message>(
  codec: MessageCodec<Message>,
  message: Message,
  style: Style,
  prefix = "",
): readonly string[] {
  return codec.fields().flatMap((field) => {
    const value = valueIn(field, message);
    if (value === undefined || value === null || OMITTED[style.compat][field.name] === value) return [];
    const values = field.repeated ? (value as readonly unknown[]) : [value];
    if (field.message !== undefined) {
      const { message: inner, name } = field;
      const end = PARAGRAPHS.has(name) ? [""] : [];
      const innerPrefix = name.startsWith("prev_kv") ? "Prev" : "";
      return values.flatMap((each) => [...fieldLines(inner, each, style, innerPrefix), ...end]);
    }
    const texts = values.map((each) => valueText(field, each, style.hex));
    const name = `"${prefix}${nameOf(field)}" :`;
    return LISTS.has(field.name) ? [[name, ...texts].join(" ")] : texts.map((text) => `${name} ${text}`);
  });
}

/** Formats a watch event. Unlike in the protobuf message, the previous value comes first. */
export function watchEventLines({ type, kv, prevKv }: Event, style: Style): readonly string[] {
  return [
    `"Type" : ${nameOfValue(EventType, type)}`,
    ...(prevKv === null ? [] : fieldLines(KeyValue, prevKv, style, "Prev")),
    ...(kv === null ? [] : fieldLines(KeyValue, kv, style)),
  ];
}

function nameOf({ name, repeated }: FieldInfo): string {
  const known = NAMES[name];
  if (known !== undefined) return known;
  const words = name.split("_").map((word) => (word === "id" ? "ID" : word.charAt(0).toUpperCase() + word.slice(1)));
  return repeated && !LISTS.has(name) ? words.join("").replace(/s$/, "") : words.join("");
}

function valueText({ type, values }: FieldInfo, value: unknown, hex: boolean): string {
  if (typeof value === "string" || value instanceof Uint8Array) return goQuoted(value);
  // Lease IDs, the only signed IDs, are padded to 16 digits.
  if (typeof value === "bigint" && hex) return value.toString(16).padStart(type === "int64" ? 16 : 0, "0");
  return nameOfValue(values ?? {}, value) ?? String(value);
}

/** Quotes like Go's `%q`: printable characters as they are, and escapes for the rest, including invalid UTF-8. */
export function goQuoted(value: string | Uint8Array): string {
  const bytes = typeof value === "string" ? encodeLosslessly(value) : Buffer.from(value);
  let text = "";
  for (let i = 0; i < bytes.length;) {
    const lead = bytes[i] as number;
    const length = lead < 0x80 ? 1 : lead < 0xe0 ? 2 : lead < 0xf0 ? 3 : 4;
    const part = bytes.subarray(i, i + length);
    const character = part.toString();
    const isText = Buffer.from(character).equals(part);
    text += isText ? (ESCAPES[character] ?? escaped(character)) : byteText(lead);
    i += isText ? length : 1;
  }
  return `"${text}"`;
}

function escaped(character: string): string {
  if (character === " " || !/[\p{C}\p{Z}]/u.test(character)) return character;
  const code = character.codePointAt(0) as number;
  if (code < 0x80) return byteText(code);
  return code > 0xffff ? `\\U${code.toString(16).padStart(8, "0")}` : `\\u${code.toString(16).padStart(4, "0")}`;
}

function byteText(byte: number): string {
  return `\\x${byte.toString(16).padStart(2, "0")}`;
}
