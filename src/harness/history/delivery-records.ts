/** Validates the lines of a history that hold watch events. Each reader throws `RecordError`. */
import type { DeliveriesRecord, EventContent, WatchEventRecord } from "../model/history.ts";
import {
  boolean,
  type Fields,
  integer,
  invalidField,
  listOf,
  nonNegative,
  object,
  oneOf,
  optional,
  RecordError,
  readKeyValue,
  show,
  text,
} from "./fields.ts";

export function readEvent(fields: Fields): WatchEventRecord {
  return {
    type: "event",
    watcher: nonNegative(fields, "watcher"),
    member: text(fields, "member"),
    atNs: nonNegative(fields, "atNs"),
    ...readContent(fields),
    ...optional(fields, "response", nonNegative),
  };
}

function readContent(fields: Fields): EventContent {
  const { previous } = fields;
  return {
    kind: oneOf(fields, "kind", ["put", "delete"]),
    key: text(fields, "key"),
    value: text(fields, "value"),
    revision: integer(fields, "revision"),
    version: integer(fields, "version"),
    ...optional(fields, "createRevision", integer),
    ...optional(fields, "lease", text),
    ...optional(fields, "previous", () => (previous === null ? null : readKeyValue(object(previous, "previous")))),
    ...(boolean(fields, "anew", false) ? { anew: true } : {}),
  };
}

export function readDeliveries(fields: Fields): DeliveriesRecord {
  const startNs = nonNegative(fields, "startNs");
  const events = listOf(fields, "events", readContent, true);
  const { members, event } = fields;
  if (!Array.isArray(members) || !members.every((name) => typeof name === "string"))
    throw invalidField(fields, "members", "a list of names");
  if (!Array.isArray(event) || event.length === 0) throw invalidField(fields, "event", "a list that is not empty");
  const column = (name: string, expected: string, end = Infinity): number[] => {
    const items = fields[name];
    if (!Array.isArray(items) || items.length !== event.length)
      throw invalidField(fields, name, 'a list as long as "event"');
    for (let at = 0; at < items.length; at++) {
      const item = items[at];
      const isValid = Number.isSafeInteger(item) ? item >= 0 && item < end : item === null && name === "response";
      if (!isValid) throw new RecordError(`${name}[${at}]: expected ${expected}, got ${show(item)}`);
    }
    return items;
  };
  const afterNs = column("afterNs", "a non-negative integer");
  const atNs = afterNs.reduce((ns, after) => ns + after, startNs);
  if (nonNegative(fields, "endNs") !== atNs)
    throw invalidField(fields, "endNs", `${atNs}, the time of the last delivery`);
  return {
    type: "deliveries",
    startNs,
    endNs: atNs,
    events,
    members,
    event: column("event", 'a position in "events"', events.length),
    watcher: column("watcher", "a non-negative integer"),
    member: column("member", 'a position in "members"', members.length),
    response: column("response", "a non-negative integer or null"),
    afterNs,
  };
}
