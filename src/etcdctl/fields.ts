/** The `-w fields` output format. */

import { getOrAdd } from "../base/get-or-add.ts";
import { type Event, EventType, KeyValue } from "../proto/gen/mvccpb.ts";
import { type FieldInfo, type MessageCodec, nameOfValue, valueIn } from "../proto/wire.ts";
import type { Context } from "./context.ts";
import { type Output, writeOutput } from "./output.ts";
import { encodeLosslessly } from "./raw-bytes.ts";

type Style = Pick<Context["flags"], "hex">;

/** Repeated fields whose values are printed on one line. */
const LISTS: ReadonlySet<string> = new Set(["roles", "users"]);
/** Repeated messages that are each followed by an empty line. */
const PARAGRAPHS: ReadonlySet<string> = new Set(["members", "alarms"]);
/** Values that are omitted: an empty error, and the zero revision of responses that do not concern keys. */
const OMITTED: ReadonlyMap<string, unknown> = new Map(Object.entries({ error: "", revision: 0 }));
const NAMES: Readonly<Record<string, string>> = { alarm: "AlarmType", keys: "Key" };

/** A field, with what each of its lines begins with. */
interface Labelled {
  readonly field: FieldInfo;
  readonly label: string;
  /** The fields of a message. Null for any other type. */
  readonly inner: (() => readonly Labelled[]) | null;
}

/** By the prefix of the labels. A range has many messages of one type. */
const labelled: Readonly<Record<"" | "Prev", Map<unknown, readonly Labelled[]>>> = { "": new Map(), Prev: new Map() };

/** Formats a response with one value per line. With `style.hex`, IDs are in hexadecimal, padded as in Go. */
export function addFields<Message>(output: Output, codec: MessageCodec<Message>, message: Message, style: Style): void {
  addMessage(output, labelledFieldsOf(codec, ""), message, style);
}

/** The lines of `addFields`, for a short response. */
export function fieldLines<Message>(codec: MessageCodec<Message>, message: Message, style: Style): readonly string[] {
  const chunks: Uint8Array[] = [];
  writeOutput(
    (chunk) => chunks.push(chunk),
    (output) => addFields(output, codec, message, style),
  );
  return Buffer.concat(chunks).toString().split("\n").slice(0, -1);
}

/** Formats a watch event. Unlike in the protobuf message, the previous value comes first. */
export function addEventFields(output: Output, { type, kv, prevKv }: Event, style: Style): void {
  output.text(`"Type" : ${nameOfValue(EventType, type)}\n`);
  if (prevKv !== null) addMessage(output, labelledFieldsOf(KeyValue, "Prev"), prevKv, style);
  if (kv !== null) addFields(output, KeyValue, kv, style);
}

function addMessage(output: Output, fields: readonly Labelled[], message: unknown, style: Style): void {
  for (const one of fields) {
    const { field, label } = one;
    const value = valueIn(field, message);
    if (value === undefined || value === null || OMITTED.get(field.name) === value) continue;
    if (!field.repeated) addField(output, one, value, style);
    else if (LISTS.has(field.name)) {
      output.text(label);
      for (const each of value as readonly unknown[]) addValue(output, field, each, style);
      output.text("\n");
    } else for (const each of value as readonly unknown[]) addField(output, one, each, style);
  }
}

function addField(output: Output, { field, label, inner }: Labelled, value: unknown, style: Style): void {
  if (inner === null) addValue(output.text(label), field, value, style);
  else addMessage(output, inner(), value, style);
  if (inner === null || PARAGRAPHS.has(field.name)) output.text("\n");
}

function addValue(output: Output, { type, values }: FieldInfo, value: unknown, { hex }: Style): void {
  output.text(" ");
  if (value instanceof Uint8Array) output.quoted(value);
  else if (typeof value === "string") output.quoted(encodeLosslessly(value));
  // Lease IDs, the only signed IDs, are padded to 16 digits.
  else if (typeof value === "bigint" && hex) output.text(value.toString(16).padStart(type === "int64" ? 16 : 0, "0"));
  else output.text((values && nameOfValue(values, value)) ?? String(value));
}

function labelledFieldsOf<Message>(codec: MessageCodec<Message>, prefix: "" | "Prev"): readonly Labelled[] {
  return getOrAdd(labelled[prefix], codec, () =>
    codec.fields().map((field) => {
      const { message, name } = field;
      const innerPrefix = name.startsWith("prev_kv") ? "Prev" : "";
      // A transaction contains itself, so the inner fields cannot be listed at once.
      const inner = message === undefined ? null : () => labelledFieldsOf(message, innerPrefix);
      return { field, label: `"${prefix}${nameOf(field)}" :`, inner };
    }),
  );
}

function nameOf({ name, repeated }: FieldInfo): string {
  const known = NAMES[name];
  if (known !== undefined) return known;
  const words = name.split("_").map((word) => (word === "id" ? "ID" : word.charAt(0).toUpperCase() + word.slice(1)));
  return repeated && !LISTS.has(name) ? words.join("").replace(/s$/, "") : words.join("");
}
