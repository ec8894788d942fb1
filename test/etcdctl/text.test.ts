/** Formatting and parsing helpers of etcdctl, including the txn input language. */
import assert from "node:assert/strict";
import { Readable } from "node:stream";
import { test } from "node:test";
import { goString } from "../../src/etcdctl/json.ts";
import { Lines, readAll } from "../../src/etcdctl/stdin.ts";
import { bytesOf, formatDuration, formatSize, leaseName, parseLease } from "../../src/etcdctl/text.ts";
import { parseCompare, parseOperation, splitWords } from "../../src/etcdctl/txn-parse.ts";

test("sizes are rounded as etcdctl rounds them", () => {
  const sizes = {
    0: "0 B",
    999: "999 B",
    1000: "1.0 kB",
    9960: "10 kB",
    20480: "20 kB",
    21500: "22 kB",
    1234567: "1.2 MB",
    2e9: "2.0 GB",
  };
  for (const [bytes, text] of Object.entries(sizes)) assert.equal(formatSize(Number(bytes)), text, bytes);
});

test("durations are written as Go does", () => {
  assert.deepEqual([0.5, 21.813993, 1234.5].map(formatDuration), ["500µs", "21.813993ms", "1.2345s"]);
});

test("a lease id is hexadecimal, of 64 bits and signed, and comes out as Go prints it", () => {
  assert.equal(parseLease("694d7a5b3c2a1f02", "lease ID"), 0x694d7a5b3c2a1f02n);
  assert.equal(parseLease("-8000000000000000", "lease ID"), -(2n ** 63n));
  for (const text of ["zz", "", "-", "0x1", "ffffffffffffffff", "11112222333344445"])
    assert.throws(() => parseLease(text, "lease ID"), /bad lease ID/, text);
  assert.equal(leaseName(0x1234n), "0000000000001234");
  assert.equal(leaseName(-5n), "-000000000000005");
});

test("strings in JSON are escaped as Go escapes them", () => {
  assert.equal(goString('<a href="x">&\u2028'), '"\\u003ca href=\\"x\\"\\u003e\\u0026\\u2028"');
});

test("quoted words in a txn line are kept together", () => {
  assert.deepEqual(splitWords(`put k "a \\"b\\"\\n" 'c "d"' --lease=1`), ["put", "k", 'a "b"\n', 'c "d"', "--lease=1"]);
});

test("neither a quote within a word nor a wide space splits it", () => {
  for (const key of ["app/what's-new", '19"', '{"a":1}', "a\u3000b", "a\u00a0b", "a\vb"])
    assert.deepEqual(splitWords(`del ${key}`), ["del", key]);
});

test("escapes give any byte, also beside a character whose second half looks like one", () => {
  const { key } = parseCompare(String.raw`val("\xff\000\U0001f480\200") = ""`);
  assert.equal(Buffer.from(key).toString("hex"), "ff00f09f928080");
});

test("txn input that is not UTF-8 is rejected instead of being mangled", async () => {
  const lines = new Lines(Readable.from([Buffer.from("put k schlüssel\n", "latin1")]));
  await assert.rejects(lines.next(), { message: "standard input is not UTF-8" });
  const split = Buffer.from("put k schlüssel\n");
  assert.equal(await new Lines(Readable.from([split.subarray(0, 11), split.subarray(11)])).next(), "put k schlüssel");
});

test("every comparison target is parsed, including the short names", () => {
  const compares: Record<string, unknown> = {
    'version("k") > "3"': { kind: "version", value: 3 },
    'ver("k") = "3"': { kind: "version", value: 3 },
    'create("k") < "3"': { kind: "createRevision", value: 3 },
    'c("k") < "3"': { kind: "createRevision", value: 3 },
    'mod("k") != "3"': { kind: "modRevision", value: 3 },
    'm("k")!="3"': { kind: "modRevision", value: 3 },
    'value("k") = "x y"': { kind: "value", value: bytesOf("x y") },
    "val(`k`) = `x`": { kind: "value", value: bytesOf("x") },
    'lease("k") = "1f"': { kind: "lease", value: 31n },
  };
  for (const [line, target] of Object.entries(compares)) {
    const compare = parseCompare(line);
    assert.deepEqual(compare.targetUnion, target, line);
    assert.deepEqual(compare.key, bytesOf("k"));
  }
  assert.deepEqual(parseCompare('val("k") = "\\x41\\u00e9\\t"').targetUnion, { kind: "value", value: bytesOf("Aé\t") });
  for (const line of ['val("k") = "\\400"', 'val("k") = "\\q"', 'mod("k") = "x"', "mod(k) = 1", 'mod("k") ~ "1"', ""])
    assert.throws(() => parseCompare(line), { exitCode: 3 }, line);
});

test("a txn operation takes its command's flags and refuses others", async () => {
  const { request } = await parseOperation('put k "v w" --prev-kv --lease=1f');
  assert.deepEqual(request?.kind === "requestPut" && [request.value.value, request.value.prevKv, request.value.lease], [
    bytesOf("v w"),
    true,
    31n,
  ]);
  for (const line of ["put k", "bogus k", "get k --nope"])
    await assert.rejects(parseOperation(line), { exitCode: 3 }, line);
});

test("an endless value on standard input is refused", async () => {
  const chunk = new Uint8Array(2 ** 20);
  async function* endless(): AsyncGenerator<Uint8Array> {
    for (;;) yield chunk;
  }
  await assert.rejects(readAll(endless()), { message: "standard input is longer than 128 MiB" });
});
