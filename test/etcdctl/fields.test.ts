/** The `fields` and `protobuf` output formats. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Context } from "../../src/etcdctl/context.ts";
import { fieldLines } from "../../src/etcdctl/fields.ts";
import { writeOutput } from "../../src/etcdctl/output.ts";
import { print } from "../../src/etcdctl/print.ts";
import { goQuoted } from "../../src/etcdctl/quote.ts";
import {
  AlarmResponse,
  AlarmType,
  AuthRoleListResponse,
  LeaseGrantResponse,
  ResponseHeader,
  TxnResponse,
} from "../../src/proto/gen/etcdserverpb.ts";
import { KeyValue } from "../../src/proto/gen/mvccpb.ts";
import fc from "../support/fast-check.ts";

test("strings are quoted as Go quotes them", () => {
  for (const [bytes, quoted] of [
    [Buffer.from('a "b" \\ é 日 😀'), '"a \\"b\\" \\\\ é 日 😀"'],
    [Buffer.from("\0\n\x7f\u00a0\u2028"), '"\\x00\\n\\x7f\\u00a0\\u2028"'],
    [Buffer.from([0xff, 0x61, 0xe6, 0x97]), '"\\xffa\\xe6\\x97"'],
  ] as const)
    assert.equal(goQuoted(bytes), quoted);
});

test("overlong, truncated and unprintable sequences are escaped as Go escapes them", () => {
  for (const [hex, quoted] of [
    ["c080", "\\xc0\\x80"],
    ["e08080", "\\xe0\\x80\\x80"],
    ["eda080", "\\xed\\xa0\\x80"],
    ["f4908080", "\\xf4\\x90\\x80\\x80"],
    ["f8908080", "\\xf8\\x90\\x80\\x80"],
    ["e6c3a9", "\\xe6é"],
    ["c285efbbbf", "\\u0085\\ufeff"],
    ["f48fbfbf", "\\U0010ffff"],
    ["efbfbd", "\ufffd"],
  ] as const)
    assert.equal(goQuoted(Buffer.from(hex, "hex")), `"${quoted}"`);
});

test("output is the same wherever its chunks end", async () => {
  const piece = fc.tuple(fc.uint8Array({ maxLength: 600 }), fc.string({ unit: "grapheme" }));
  await fc.assert(
    fc.property(fc.array(piece, { maxLength: 20 }), (pieces) => {
      const chunks: Uint8Array[] = [];
      writeOutput(
        (chunk) => chunks.push(chunk),
        (output) => {
          for (const [bytes, text] of pieces) output.quoted(bytes).text(text).bytes(bytes, true).bytes(bytes);
        },
      );
      const expected = pieces.flatMap(([bytes, text]) => [
        Buffer.from(goQuoted(bytes) + text + Buffer.from(bytes).toString("hex").replace(/../g, "\\x$&")),
        bytes,
      ]);
      assert.ok(Buffer.concat(chunks).equals(Buffer.concat(expected)));
    }),
  );
});

test("the fields format prints one value per line", () => {
  const header = ResponseHeader.create({ clusterId: 10n, memberId: 11n, revision: 3, raftTerm: 2 });
  const kv = KeyValue.create({ key: Buffer.from("k"), value: Buffer.from("v"), modRevision: 3, lease: 12n });
  const response = { kind: "responsePut", value: { header: null, prevKv: kv } } as const;
  assert.deepEqual(fieldLines(TxnResponse, { header, succeeded: true, responses: [{ response }] }, { hex: false }), [
    '"ClusterID" : 10',
    '"MemberID" : 11',
    '"Revision" : 3',
    '"RaftTerm" : 2',
    '"Succeeded" : true',
    '"PrevKey" : "k"',
    '"PrevCreateRevision" : 0',
    '"PrevModRevision" : 3',
    '"PrevVersion" : 0',
    '"PrevValue" : "v"',
    '"PrevLease" : 12',
  ]);
  const grant = LeaseGrantResponse.create({ id: 12n, ttl: 5 });
  assert.deepEqual(fieldLines(LeaseGrantResponse, grant, { hex: true }), ['"ID" : 000000000000000c', '"TTL" : 5']);
  const alarms = [{ memberId: 11n, alarm: AlarmType.NOSPACE }];
  const lines = ['"MemberID" : b', '"AlarmType" : NOSPACE', ""];
  assert.deepEqual(fieldLines(AlarmResponse, { header: null, alarms }, { hex: true }), lines);
  const roles = AuthRoleListResponse.create({ roles: ["a", "b"] });
  assert.deepEqual(fieldLines(AuthRoleListResponse, roles, { hex: false }), ['"Roles" : "a" "b"']);
});

test("the protobuf format prints the encoded response", () => {
  const out: Uint8Array[] = [];
  const context = { flags: { format: "protobuf" }, world: { out: (data: Uint8Array) => out.push(data) } };
  const response = AuthRoleListResponse.create({ roles: ["a", "b"] });
  print(context as unknown as Context, AuthRoleListResponse, response, () =>
    assert.fail("the simple format must not be used"),
  );
  assert.deepEqual(AuthRoleListResponse.decode(Buffer.concat(out)), response);
});
