/** Writes v2 events, listings and errors as JSON, byte for byte as etcd does. All strings here are byte strings. */
import { V2Action } from "../../../proto/gen/v2pb.ts";
import { isRemoval, V2_ERRORS, type V2Error, type V2Event, type V2Node } from "../model.ts";
import type { Listing } from "../tree.ts";

const ACTIONS: Readonly<Record<V2Action, string>> = {
  [V2Action.SET]: "set",
  [V2Action.CREATE]: "create",
  [V2Action.UPDATE]: "update",
  [V2Action.COMPARE_AND_SWAP]: "compareAndSwap",
  [V2Action.DELETE]: "delete",
  [V2Action.COMPARE_AND_DELETE]: "compareAndDelete",
  [V2Action.EXPIRE]: "expire",
};

/** A well-formed UTF-8 sequence of two to four bytes (RFC 3629, section 4). */
const MULTIBYTE =
  /[\xc2-\xdf][\x80-\xbf]|(?:\xe0[\xa0-\xbf]|[\xe1-\xec\xee\xef][\x80-\xbf]|\xed[\x80-\x9f]|(?:\xf0[\x90-\xbf]|[\xf1-\xf3][\x80-\xbf]|\xf4[\x80-\x8f])[\x80-\xbf])[\x80-\xbf]/;
/** What Go's encoder may write differently from `JSON.stringify`. */
const SPECIAL = new RegExp(`${MULTIBYTE.source}|[\\x80-\\xff<>&]`, "g");
const ESCAPES: ReadonlyMap<string, string> = new Map([
  ["<", "\\u003c"],
  [">", "\\u003e"],
  ["&", "\\u0026"],
  ["\xe2\x80\xa8", "\\u2028"],
  ["\xe2\x80\xa9", "\\u2029"],
]);
/** The most nodes that are sorted in one step. */
const SORTED_AT_ONCE = 4096;

/** With `withNodes` false, only the action is written. */
export function eventJson({ action, node, previous, timeMs }: V2Event, withNodes = true): string {
  if (!withNodes) return `{"action":"${ACTIONS[action]}"}\n`;
  const prevNode = previous === null ? "" : `,"prevNode":${nodeJson(previous, timeMs)}`;
  return `{"action":"${ACTIONS[action]}","node":${nodeJson(node, timeMs, !isRemoval(action))}${prevNode}}\n`;
}

export function errorJson({ error, cause, index }: V2Error): string {
  const { errorCode, message } = V2_ERRORS[error];
  const because = cause === "" ? "" : `,"cause":${quote(cause)}`;
  return `{"errorCode":${errorCode},"message":"${message}"${because},"index":${index}}\n`;
}

/** Yields the response to a read in parts, about one per node. TTLs are counted from `nowMs`. */
export function* listingJson(listing: Listing, sorted: boolean, nowMs: number): Generator<string, void> {
  yield '{"action":"get","node":';
  // An explicit stack, because each part would otherwise pass through one generator per level.
  const open: { readonly rest: Iterator<Listing>; readonly end: string }[] = [{ rest: [listing].values(), end: "}\n" }];
  let comma = "";
  for (let level = open.at(-1); level !== undefined; level = open.at(-1)) {
    const { done, value: node } = level.rest.next() as IteratorResult<Listing, undefined>;
    if (done) {
      open.pop();
      yield level.end;
    } else if (node.nodes === undefined || node.nodes.length === 0) {
      yield comma + nodeJson(node, nowMs);
      comma = ",";
    } else {
      yield `${comma}{${contentFields(node, nowMs, true)},"nodes":[`;
      open.push({ rest: sorted ? inKeyOrder(node.nodes) : node.nodes.values(), end: `]${indexFields(node)}}` });
      comma = "";
    }
  }
}

/** An incremental quicksort: sorting a huge directory in one step would block the event loop for a second. */
function* inKeyOrder(nodes: readonly Listing[]): Generator<Listing, void> {
  const parts = [nodes];
  for (let part = parts.pop(); part !== undefined; part = parts.pop()) {
    if (part.length <= SORTED_AT_ONCE) {
      yield* part.toSorted((a, b) => (a.key < b.key ? -1 : 1));
      continue;
    }
    const pivot = part[part.length >> 1] as Listing;
    const [lower, higher]: [Listing[], Listing[]] = [[], []];
    for (const node of part) if (node !== pivot) (node.key < pivot.key ? lower : higher).push(node);
    parts.push(higher, [pivot], lower);
  }
}

function nodeJson(node: V2Node, nowMs: number, withValue = true): string {
  return `{${contentFields(node, nowMs, withValue)}${indexFields(node)}}`;
}

function contentFields({ key, value, dir, expiresMs }: V2Node, nowMs: number, withValue: boolean): string {
  if (key === "") return '"dir":true';
  const content = `"key":${quote(key)}${dir ? ',"dir":true' : withValue ? `,"value":${quote(value)}` : ""}`;
  if (expiresMs === 0) return content;
  const ttl = Math.ceil((expiresMs - nowMs) / 1000);
  return `${content},"expiration":"${timeText(expiresMs)}"${ttl === 0 ? "" : `,"ttl":${ttl}`}`;
}

function indexFields({ key, modifiedIndex, createdIndex }: V2Node): string {
  return key === "" ? "" : `,"modifiedIndex":${modifiedIndex},"createdIndex":${createdIndex}`;
}

/** Formats a time as RFC 3339 in UTC. */
export function timeText(ms: number): string {
  return new Date(ms).toISOString();
}

/** Quotes a byte string. As in Go, each byte that is not part of valid UTF-8 becomes U+FFFD, and HTML is escaped. */
function quote(text: string): string {
  return JSON.stringify(text).replace(SPECIAL, (found) => ESCAPES.get(found) ?? (found.length > 1 ? found : "\\ufffd"));
}
