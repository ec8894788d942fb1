/** Decodes one watch of a report of etcd's robustness tests into history records. */
import { z } from "zod";
import type { StoreRecord } from "../../history/imported.ts";
import { UNRECORDED, UNRECORDED_LEASE } from "../../model/calls.ts";
import { isCompacted } from "../../model/etcd-errors.ts";
import { ANY_MEMBER, flag, key, list, natural, observed, parse, prefixEnd, state, value } from "./robustness-fields.ts";

const event = z.strictObject({
  Type: z.enum(["put-operation", "delete-operation"]),
  Key: key,
  Value: value,
  Revision: natural,
  IsCreate: z.boolean().optional(),
  PrevValue: state.nullish(),
});
const watch = z.strictObject({
  Request: z.strictObject({
    Key: key,
    Revision: z.int().default(0),
    WithPrefix: flag,
    WithProgressNotify: flag,
    WithPrevKV: flag,
  }),
  Responses: list(
    z.strictObject({
      Events: list(event),
      IsProgressNotify: flag,
      Revision: z.int().default(0),
      Time: z.int().nonnegative().optional(),
      Error: z.string().default(""),
    }),
  ),
});

/** What a watch's absent fields mean, which only the report's operations tell. */
interface WatchDefaults {
  /** Reports leave out a false `IsCreate` since May 2025, whereas an earlier report without it predates the field. */
  readonly omitsFalse: boolean;
  /** A time after all operations. A response without a time may have arrived that late. */
  readonly endNs: number;
}

/** `watcher` is the id for its records. Returns nothing for a watch that received nothing. Throws `ImportError`. */
export function decodeWatch(data: unknown, watcher: number, { omitsFalse, endNs }: WatchDefaults): StoreRecord[] {
  const { Request, Responses } = parse(watch, data, "watch");
  const common = { watcher, member: ANY_MEMBER };
  let needed = Request.Revision;
  const records = Responses.flatMap(
    ({ Events, IsProgressNotify, Revision, Time, Error: error }, response): StoreRecord[] => {
      // A finding cites a record by its time, so each watch has its own.
      const atNs = Time ?? endNs + watcher;
      const notice = { type: "watcher", ...common, atNs, response, revision: Revision, reason: "" } as const;
      // A report omits the compaction's revision, so this is the lowest that can have cancelled the watch.
      if (isCompacted(error) && Request.Revision > 0)
        return [{ ...notice, what: "closed", compactRevision: needed + 1 }];
      for (const delivered of Events) needed = Math.max(needed, delivered.Revision + 1);
      if (IsProgressNotify && Events.length === 0) return [{ ...notice, what: "progress" }];
      const reason = malformation(Events, Revision);
      const events: StoreRecord[] = Events.map(({ Type, Key, Value, Revision: revision, IsCreate, PrevValue }) => ({
        type: "event",
        ...common,
        atNs,
        response,
        key: Key,
        value: Value,
        revision,
        ...(Type === "delete-operation"
          ? { kind: "delete", version: 0 }
          : { kind: "put", version: IsCreate ? 1 : UNRECORDED, lease: UNRECORDED_LEASE }),
        ...(IsCreate === undefined && !omitsFalse && { createRevision: UNRECORDED }),
        ...(PrevValue ? { previous: observed(PrevValue) } : Request.WithPrevKV ? { previous: null } : {}),
      }));
      return reason === null ? events : [...events, { ...notice, what: "unexpected", reason }];
    },
  );
  const [first] = records;
  if (first?.type !== "event" && first?.type !== "watcher") return [];
  // A report does not say where a watch without a revision started, so it is checked from its first response on.
  const revision = Request.Revision > 0 ? Request.Revision : first.revision + (first.type === "event" ? 0 : 1);
  const to = Request.WithPrefix ? prefixEnd(Request.Key) : `${Request.Key}\0`;
  const selects = { from: Request.Key, to, kinds: "all" } as const;
  return [{ type: "watcher", ...common, atNs: first.atNs, what: "opened", revision, reason: "", selects }, ...records];
}

function malformation(events: readonly z.infer<typeof event>[], header: number): string | null {
  if (events.some(({ Revision }) => Revision > header)) return `an event above its header's revision ${header}`;
  const isOdd = events.some(({ Type, Value, IsCreate }) => Type === "delete-operation" && (Value !== "" || IsCreate));
  return isOdd ? "a delete event with a value or a create revision" : null;
}
