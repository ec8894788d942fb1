/**
 * Decodes URL paths and forms to byte strings, as strictly as Go's net/url. `URLSearchParams` would accept malformed
 * escapes, and would change values that are not UTF-8.
 */
import type { Http1Request } from "../../../grpc/http1.ts";
import { textOf } from "../../backend/sorted.ts";
import { type V2Error, v2Error } from "../model.ts";

/** The first value of each parameter. */
export type Form = ReadonlyMap<string, string>;

/** Go's limit. It applies whatever --max-request-bytes is, so that the JSON of any event fits into one string. */
const FORM_MAX_BYTES = 10 * 1024 ** 2;
const PARAMETERS_MAX = 1000;
const BAD_ESCAPE = /%(?![0-9a-fA-F]{2}).{0,2}/s;
const [PERCENT, PLUS, SPACE] = [0x25, 0x2b, 0x20];

/** Returns the path with its escapes decoded, or null if one is malformed. */
export function decodePath(path: string): string | null {
  return BAD_ESCAPE.test(path) ? null : decode(path, PLUS);
}

/** The request's media type in lower case, without parameters. */
export function mediaTypeOf({ headers }: Http1Request): string {
  return (headers.get("content-type")?.split(";", 1)[0] ?? "").trim().toLowerCase();
}

/** Reads the parameters of the query and, for PUT and POST, of a form body, which overrides the query. */
export function parseForm(request: Http1Request): Form | V2Error {
  const { method, body, rawQuery } = request;
  const hasForm =
    (method === "PUT" || method === "POST") && mediaTypeOf(request) === "application/x-www-form-urlencoded";
  if (hasForm && body.length > FORM_MAX_BYTES) return v2Error("invalidForm", "http: POST too large");
  const form = new Map<string, string>();
  for (const text of hasForm ? [textOf(body), rawQuery] : [rawQuery]) {
    const pairs = text.split("&", PARAMETERS_MAX + 1);
    if (pairs.length > PARAMETERS_MAX) return v2Error("invalidForm", `more than ${PARAMETERS_MAX} parameters`);
    // Go reports a semicolon even if a malformed escape precedes it.
    if (text.includes(";")) return v2Error("invalidForm", "invalid semicolon separator in query");
    for (const pair of pairs) {
      const equals = pair.includes("=") ? pair.indexOf("=") : pair.length;
      const [name, value] = [pair.slice(0, equals), pair.slice(equals + 1)];
      const bad = BAD_ESCAPE.exec(name) ?? BAD_ESCAPE.exec(value);
      if (bad !== null) return v2Error("invalidForm", `invalid URL escape ${JSON.stringify(bad[0])}`);
      const decoded = decode(name, SPACE);
      if (!form.has(decoded)) form.set(decoded, decode(value, SPACE));
    }
  }
  return form;
}

/** Decodes well-formed escapes in place, and replaces "+" with the byte `plus`. */
function decode(text: string, plus: number): string {
  if (!text.includes("%") && !text.includes("+")) return text;
  const bytes = Buffer.from(text, "latin1");
  let length = 0;
  for (let at = 0; at < bytes.length; at++) {
    const byte = bytes[at] as number;
    if (byte === PERCENT) bytes[length++] = 16 * hexDigit(bytes[++at] as number) + hexDigit(bytes[++at] as number);
    else bytes[length++] = byte === PLUS ? plus : byte;
  }
  return bytes.toString("latin1", 0, length);
}

function hexDigit(character: number): number {
  return character <= 0x39 ? character - 0x30 : (character | 0x20) - 0x57;
}
