/** The connections of a process share one slab for large writes, and never see each other's bytes. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../src/base/prng.ts";
import { nodeClock } from "../../src/env/node/clock.ts";
import { Output } from "../../src/grpc/output.ts";
import { turnsOf } from "../../src/grpc/turns.ts";
import { slowTest } from "../support/effort.ts";
import { DirectStream } from "./direct.ts";

const KIB = 1024;

/** Like a socket: copies what it can send at once, and refers to the rest until it drains. */
class CopyingStream extends DirectStream {
  readonly copies = true;
  writes = 0;

  override write(bytes: Uint8Array): boolean {
    this.writes++;
    return super.write(this.isStalled ? bytes : Buffer.from(bytes));
  }

  override drain(): void {
    this.written();
    super.drain();
  }
}

function connect() {
  const stream = new CopyingStream();
  return { stream, output: new Output(stream, { writable() {} }, turnsOf(nodeClock)), sent: [] as Buffer[] };
}

test("a megabyte takes few writes, also after a connection was closed in the middle of one", () => {
  for (const ending of ["close", "flush", "flush"] as const) {
    const { stream, output } = connect();
    for (let i = 0; i < 64; i++) output.raw(Buffer.alloc(16 * KIB));
    output[ending]();
    assert.ok(stream.writes <= 5, `${stream.writes} writes`);
  }
});

slowTest("connections that stall, drain and flush in any order each send their own bytes", () => {
  const prng = new Prng(1);
  for (let round = 0; round < 20; round++) {
    const connections = [connect(), connect(), connect()];
    for (let step = 0; step < 100; step++) {
      const { stream, output, sent } = prng.pick(connections);
      const bytes = Buffer.alloc(prng.pick([9, 16 * KIB, 16 * KIB, 40 * KIB, 40 * KIB, 300 * KIB]), step);
      sent.push(bytes);
      output.raw(bytes);
      const action = prng.below(8);
      if (action === 0) stream.isStalled = true;
      else if (action === 1) stream.drain();
      else if (action === 2) output.flush();
    }
    for (const { output } of connections) output.flush();
    for (const { stream, sent } of connections) assert.ok(stream.written().equals(Buffer.concat(sent)), `${round}`);
  }
});
