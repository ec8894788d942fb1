/** A toxic's settings, and their conversion from and to the API's JSON. */
import { invalidStream, invalidToxicType } from "./errors.ts";
import { floatField, integerField, type JsonObject, objectField, stringField } from "./json.ts";
import { TOXIC_KINDS } from "./toxics/kinds.ts";
import type { Attributes, ToxicKind } from "./toxics/stage.ts";

/** `upstream` is from the client to the server, and `downstream` the reverse. */
export type Direction = "upstream" | "downstream";

/** A toxic's settings. Links share this object: an update mutates it and then restarts the toxic on each link. */
export interface Toxic {
  readonly name: string;
  readonly kind: ToxicKind;
  readonly direction: Direction;
  /** The direction in the client's own capitalization, which responses echo. */
  readonly stream: string;
  /** The probability of being active on a connection. Values outside [0, 1] are accepted and mean never or always. */
  toxicity: number;
  attributes: Attributes;
  /** The number of packets that a `tcp_loss` has lost. Absent until the first. */
  lost?: number;
  /** The most that one connection has sent through a `tcp_loss` in a second. Absent until the first byte. */
  peakBytesPerSecond?: number;
  /** The shortest time for which a `latency` or `bandwidth` has held data. Absent until it has passed some on. */
  shortestDelayMs?: number;
}

/** The `shortestDelayMs` of a proxy's toxics, by name. It is not in `ToxicJson`, which for these equals Shopify's. */
export type DelaysJson = Readonly<Record<string, number | null>>;

export interface ToxicJson {
  readonly attributes: Attributes;
  readonly name: string;
  readonly type: string;
  readonly stream: string;
  readonly toxicity: number;
  readonly lost?: number;
  readonly peakBytesPerSecond?: number;
}

/**
 * Builds a toxic from a request, validating in the same order as Shopify's server. `checkName` throws if the name is
 * taken. Throws ApiError 400.
 */
export function createToxic(body: JsonObject, checkName: (name: string) => void): Toxic {
  const given = {
    name: stringField(body, "name") ?? "",
    type: stringField(body, "type") ?? "",
    stream: stringField(body, "stream") ?? "downstream",
    toxicity: floatField(body, "toxicity") ?? 1,
  };
  const attributes = objectField(body, "attributes");
  const { stream } = given;
  const direction = stream.toLowerCase();
  if (direction !== "upstream" && direction !== "downstream") throw invalidStream();
  const kind = TOXIC_KINDS.get(given.type);
  if (kind === undefined) throw invalidToxicType();
  const name = given.name === "" ? `${kind.type}_${stream}` : given.name;
  checkName(name);
  const zero = Object.fromEntries(kind.attributeNames.map((attribute) => [attribute, 0]));
  const { merged, firstError } = mergeAttributes(kind, zero, attributes);
  if (firstError !== null) throw firstError;
  return { name, kind, direction, stream, toxicity: given.toxicity, attributes: merged };
}

/**
 * Updates the given attributes and the toxicity; nothing else can change. Throws ApiError 400. Valid attributes are
 * applied even if another is rejected, because Shopify's 2.12 decodes in place.
 */
export function updateToxic(toxic: Toxic, body: JsonObject): void {
  const { merged, firstError } = mergeAttributes(toxic.kind, toxic.attributes, objectField(body, "attributes"));
  toxic.attributes = merged;
  if (firstError !== null) throw firstError;
  toxic.toxicity = floatField(body, "toxicity") ?? toxic.toxicity;
}

export function toxicJson(toxic: Toxic): ToxicJson {
  const { attributes, name, kind, stream, toxicity, lost, peakBytesPerSecond } = toxic;
  return {
    attributes,
    name,
    type: kind.type,
    stream,
    toxicity,
    ...(lost === undefined ? {} : { lost }),
    ...(peakBytesPerSecond === undefined ? {} : { peakBytesPerSecond }),
  };
}

function mergeAttributes(
  kind: ToxicKind,
  present: Attributes,
  given: JsonObject,
): { readonly merged: Attributes; readonly firstError: unknown } {
  const merged: Record<string, number> = { ...present };
  let firstError: unknown = null;
  for (const name of kind.attributeNames) {
    try {
      merged[name] = integerField(given, name) ?? merged[name] ?? 0;
    } catch (error) {
      firstError ??= error;
    }
  }
  return { merged, firstError };
}
