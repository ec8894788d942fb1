/** The `-w json` output format. */
import { type FieldInfo, type MessageCodec, valueIn } from "../proto/wire.ts";

export interface JsonStyle {
  /** Prints member and cluster IDs as hexadecimal strings. */
  readonly hexIds?: boolean;
}

/**
 * Formats a message as Go's encoding/json formats etcd's structs: the .proto field names, zero values omitted, bytes in
 * base64, 64-bit integers as plain numbers, and a oneof as an object under its Go name.
 */
export function goJson<Message>(codec: MessageCodec<Message>, message: Message, style: JsonStyle = {}): string {
  const parts: string[] = [];
  for (const field of codec.fields()) {
    const value = valueIn(field, message);
    const text = field.oneof === undefined ? fieldJson(field, value, style) : memberJson(field, value, style);
    if (text !== null) parts.push(text);
  }
  return `{${parts.join(",")}}`;
}

/** A JSON string with Go's escaping, which also covers HTML special characters. */
export function goString(text: string): string {
  return JSON.stringify(text).replace(
    /[<>&\u2028\u2029]/g,
    (c) => `\\u${c.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
}

function fieldJson(field: FieldInfo, value: unknown, style: JsonStyle): string | null {
  if (field.repeated) {
    const items = value as readonly unknown[];
    return items.length === 0
      ? null
      : `"${field.name}":[${items.map((item) => valueJson(field, item, style)).join(",")}]`;
  }
  return isZero(value) ? null : `"${field.name}":${valueJson(field, value, style)}`;
}

function memberJson(field: FieldInfo, value: unknown, style: JsonStyle): string | null {
  if (value === undefined) return null;
  return `"${capitalized(field.oneof as string)}":{"${field.name}":${valueJson(field, value, style)}}`;
}

function valueJson(field: FieldInfo, value: unknown, style: JsonStyle): string {
  if (field.message !== undefined) return goJson(field.message, value, style);
  if (typeof value === "bigint" && style.hexIds) return `"${value.toString(16)}"`;
  if (value instanceof Uint8Array) return `"${Buffer.from(value).toString("base64")}"`;
  return typeof value === "string" ? goString(value) : String(value);
}

function isZero(value: unknown): boolean {
  if (value instanceof Uint8Array || typeof value === "string") return value.length === 0;
  return value === null || value === 0 || value === 0n || value === false;
}

const capitalized = (name: string): string => name.charAt(0).toUpperCase() + name.slice(1);
