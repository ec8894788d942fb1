/** Tests host name matching, the peer address check, and the DER, PEM and CRL parsers on corrupt and extreme input. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { CodecError } from "../../../src/base/codec.ts";
import { DerTag, readDer, writeDer } from "../../../src/base/der.ts";
import { altNamesOf, coversHost } from "../../../src/env/node/certificate-names.ts";
import { nodeClock } from "../../../src/env/node/clock.ts";
import { pemBlocks, readTlsFile, trustOnly, writePem } from "../../../src/env/node/pem.ts";
import { issue, revocationList } from "../../../src/env/node/pki.ts";
import { peerAddressCheck } from "../../../src/etcd/boot/peer-address.ts";
import { revokedSerials } from "../../../src/etcd/boot/revocations.ts";
import fc from "../../support/fast-check.ts";

const ca = issue("ca");
const certificateFor = (...hosts: readonly string[]): Uint8Array => issue("x", { by: ca, hosts }).der;

test("a certificate covers the hosts that Go's VerifyHostname accepts", () => {
  const cases: readonly (readonly [name: string, covered: string, notCovered: string])[] = [
    ["Node.Example.test", "node.example.test NODE.example.test node.example.test.", "example.test .example.test x"],
    [
      "*.example.test",
      "a.example.test a_b.example.test *.example.test",
      "example.test a.b.example.test -a.example.test",
    ],
    ["*.local", "a.local", "local .local"],
    ["*", "*", "a"],
    ["a.*.test", "a.*.test", "a.b.test"],
    ["*a.example.test", "*a.example.test", "a.example.test ba.example.test"],
    ["a.test.", "a.test.", "a.test"],
    ["k.test", "K.test", "\u212a.test"],
    ["*.0.0.1", "a.0.0.1", "127.0.0.1"],
    ["127.0.0.1", "127.0.0.1 ::ffff:127.0.0.1 [127.0.0.1]", "127.0.0.2 localhost ::127.0.0.1"],
    ["fd00::1", "FD00:0::1 [fd00::1]", "fd00::2"],
  ];
  for (const [name, covered, notCovered] of cases) {
    const names = altNamesOf(certificateFor(name));
    const hosts = `${covered} ${notCovered}`.split(" ");
    assert.equal(hosts.filter((host) => coversHost(names, host)).join(" "), covered, name);
  }
});

test("a peer's address matches by IP entry, forward lookup or PTR record, and results are cached briefly", async () => {
  let nowMs = 0;
  let lookups = 0;
  const forward = new Map([["a.test", ["10.0.0.9", "10.0.0.1"]]]);
  const reverse = new Map([["10.0.0.2", ["pod.deep.svc.test."]]]);
  const find = async (records: Map<string, string[]>, key: string): Promise<readonly string[]> => {
    lookups++;
    return records.get(key) ?? Promise.reject(new Error("ENOTFOUND"));
  };
  const resolver = {
    addressesOf: (name: string) => find(forward, name),
    namesOf: (ip: string) => find(reverse, ip),
    pointersOf: async () => [],
  };
  const check = peerAddressCheck({ ...nodeClock, monotonicMs: () => nowMs }, resolver);
  const cases: readonly (readonly [readonly string[], string, boolean])[] = [
    [[], "10.0.0.1", true],
    [["10.0.0.1"], "::ffff:10.0.0.1", true],
    [["10.0.0.3"], "10.0.0.1", false],
    [["10.0.0.3", "gone.test", "a.test"], "::ffff:10.0.0.1", true],
    [["a.test"], "10.0.0.2", false],
    [["*.svc.test"], "10.0.0.2", true],
    [["pod.deep.svc.test"], "10.0.0.2", true],
    [["*.vc.test", "svc.test"], "10.0.0.2", false],
  ];
  for (const [hosts, address, expected] of cases)
    assert.equal((await check(certificateFor(...hosts), address)) === null, expected, `${hosts} from ${address}`);
  const late = certificateFor("late.test");
  lookups = 0;
  for (const reason of await Promise.all([1, 2, 3].map(() => check(late, "10.0.0.5"))))
    assert.match(String(reason), /"10.0.0.5" does not match any of DNSNames \["late.test"\]/);
  assert.equal(lookups, 2);
  forward.set("late.test", ["10.0.0.5"]);
  nowMs += 5_000;
  assert.equal(await check(late, "10.0.0.5"), null);
  const never = (): Promise<never> => new Promise(() => {});
  const pointersOf = async () => ["10-0-0-5.clients.test", "pod.peers.test"];
  const hanging = peerAddressCheck(nodeClock, { addressesOf: never, namesOf: never, pointersOf });
  const pod = certificateFor("late.test", "*.peers.test");
  assert.equal(await hanging(pod, "10.0.0.5"), null, "any PTR record admits a peer, while other lookups hang");
});

/** Generates copies of `bytes` with a few bytes overwritten, and sometimes truncated. */
function damaged(bytes: Uint8Array): fc.Arbitrary<Uint8Array> {
  const edits = fc.array(fc.tuple(fc.nat(bytes.length - 1), fc.nat(255)), { maxLength: 4 });
  return fc.tuple(edits, fc.option(fc.nat(bytes.length), { freq: 2 })).map(([changes, length]) => {
    const copy = Uint8Array.from(bytes);
    for (const [at, byte] of changes) copy[at] = byte;
    return copy.subarray(0, length ?? bytes.length);
  });
}

const SERIALS = [Buffer.of(5), Buffer.of(0, 0x80), Buffer.of(1, 2, 3)].map((serial) => ({ serial }));
const LIST = revocationList(ca, ...SERIALS);

test("damaged certificates and CRLs are parsed or refused, and never crash a parser", async () => {
  const samples = [
    LIST,
    certificateFor("a.test", "::1"),
    Buffer.from(writePem("X509 CRL", LIST)),
    Buffer.from(ca.cert),
  ];
  const parsers = [revokedSerials, altNamesOf, (bytes: Uint8Array) => trustOnly(Buffer.from(bytes).toString())];
  await fc.assert(
    fc.property(fc.oneof(fc.uint8Array({ maxLength: 40 }), ...samples.map(damaged)), (bytes) => {
      for (const parse of parsers) {
        try {
          parse(bytes);
        } catch (error) {
          if (!(error instanceof CodecError)) assert.match(String(error), /^Error: .*(PEM|CA bundle)[^\n]*$/);
        }
      }
    }),
    { numRuns: 1_500 },
  );
});

test("no truncation of a CRL, and no flipped bit, makes it silently shorter", () => {
  assert.deepEqual([...revokedSerials(LIST)], ["5", "80", "10203"]);
  assert.equal(revokedSerials(Buffer.concat([revocationList(ca), LIST])).size, 3, "a concatenated list is read too");
  for (let length = 0; length < LIST.length; length++) assert.throws(() => revokedSerials(LIST.subarray(0, length)));
  for (let bit = 0; bit < LIST.length * 8; bit++) {
    const flipped = LIST.map((byte, at) => (at === bit >> 3 ? byte ^ (1 << (bit & 7)) : byte));
    let size = SERIALS.length;
    try {
      size = revokedSerials(flipped).size;
    } catch (error) {
      assert.ok(error instanceof CodecError);
    }
    assert.equal(size, SERIALS.length, `bit ${bit}`);
  }
});

test("extreme input is refused at a limit, or takes linear time", () => {
  assert.throws(() => readTlsFile("/dev/zero"), /larger than 16 MiB/);
  assert.throws(() => readDer(new Uint8Array(2_000_002)), /more than 1000000 values/);
  assert.throws(() => readDer(Buffer.of(0x30, 0xff, ...Array(127).fill(0xff))), /truncated/);
  assert.throws(() => pemBlocks("-----BEGIN A-----".repeat(500_000)), /block 1 is truncated/);
  let nested: Uint8Array = new Uint8Array();
  for (let depth = 0; depth < 2_000; depth++) nested = writeDer(DerTag.SEQUENCE, nested);
  assert.throws(() => revokedSerials(nested), CodecError);
  assert.equal(revokedSerials(revocationList(ca, { serial: Buffer.alloc(1_000_000, 0x80) })).size, 1);
});
