/** The decoder of many watchers returns what the generated one does, and shares only equal events. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { WatchDecoder } from "../../../src/harness/load/watch-decoder.ts";
import { ResponseHeader, WatchResponse } from "../../../src/proto/gen/etcdserverpb.ts";
import { Event, KeyValue } from "../../../src/proto/gen/mvccpb.ts";

const kv = KeyValue.create({ key: Buffer.from("k/1"), value: Buffer.alloc(100, "v"), modRevision: 3, version: 2 });
const header = ResponseHeader.create({ revision: 3, memberId: 5n });
const RESPONSE = WatchResponse.create({ header, watchId: 1n, events: [Event.create({ kv, prevKv: kv })] });

function outcomeOf(decode: () => WatchResponse): WatchResponse | string {
  try {
    return decode();
  } catch (error) {
    return (error as Error).name;
  }
}

test("an event is shared between responses, and outlasts the buffer in which it came", () => {
  const { response } = new WatchDecoder(2).method;
  const buffer = WatchResponse.encode(RESPONSE).slice();
  const [first] = response.decode(buffer).events;
  buffer.fill(0);
  const [second] = response.decode(WatchResponse.encode({ ...RESPONSE, watchId: 2n })).events;
  assert.equal(second, first);
  assert.deepEqual(Buffer.from(second?.kv?.value ?? []), kv.value);
});

test("a known event does not keep the rest of its response in memory", () => {
  const { response } = new WatchDecoder(2).method;
  const [event] = response.decode(WatchResponse.encode(RESPONSE)).events;
  assert.ok(event?.kv != null);
  assert.ok(event.kv.value.buffer.byteLength <= Event.encode(event).length);
});

test("a response that differs from a known one in any bit is decoded as itself", () => {
  const { response } = new WatchDecoder(2).method;
  const right = Uint8Array.from(WatchResponse.encode(RESPONSE));
  for (let bit = 0; bit < 8 * right.length; bit++) {
    const wrong = right.map((byte, at) => (at === bit >> 3 ? byte ^ (1 << (bit % 8)) : byte));
    const known = response.decode(right);
    assert.equal(response.recognize?.(Uint8Array.of(0, ...right, 0), 1, 1 + right.length), known);
    assert.equal(response.recognize?.(Uint8Array.of(0, ...wrong, 0), 1, 1 + wrong.length), null);
    assert.deepEqual(
      outcomeOf(() => response.decode(wrong)),
      outcomeOf(() => WatchResponse.decode(wrong)),
    );
  }
});
