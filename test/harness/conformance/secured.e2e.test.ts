/** Tests the rows for certificates and tokens through `faultline conformance`, on sound and on lax stores. */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { after, test } from "node:test";
import type { ConformanceResult } from "../../../src/harness/conformance/conformance.ts";
import { FEATURE_NAMES } from "../../../src/harness/model/security.ts";
import { ETCD_ARGUMENTS } from "../../../src/harness/targets/security.ts";
import { faultline, Workspace } from "../../support/faultline.ts";

const place = new Workspace();
after(() => place.remove());

/** Makes etcd-ts accept any signature and expiry, take a nameless token for root's, and exit without a revision. */
const LAX_TOKENS = `
crypto.subtle.verify = async () => true;
const { parse } = JSON;
JSON.parse = (...args) => {
  const claims = parse(...args);
  if (claims?.exp === undefined) return claims;
  if (claims.revision === undefined) process.exit(3);
  return { username: "root", ...claims, exp: undefined };
};`;

/** Writes a target file for one member of etcd-ts, which first runs `preload`. */
function targetFile(name: string, argumentsFor: object, preload = ""): string {
  const path = join(place.folder, `${name}.yaml`);
  writeFileSync(`${path}.cjs`, preload);
  const command = [
    ...[process.execPath, `--require=${path}.cjs`, resolve("dist/src/etcd/main.js")],
    ...["--data-dir={data}", "--bcrypt-cost=4", "--listen-peer-urls=http://{peer}"],
    ...["--listen-client-urls={scheme}://{client}", "--advertise-client-urls={scheme}://{client}"],
  ];
  writeFileSync(path, JSON.stringify({ name: "store", roles: [{ name: "store", command, argumentsFor }] }));
  return path;
}

async function conformance(target: string, only: string, ...args: readonly string[]) {
  const common = ["--members", "1", "--out", place.reports, "--json"];
  const { code, stdout, stderr } = await faultline(
    "conformance",
    "--target",
    target,
    "--only",
    only,
    ...common,
    ...args,
  );
  const { targets, outcome, report } = JSON.parse(stdout) as ConformanceResult & { readonly report: string };
  const first = targets?.[0] ?? assert.fail(stdout + stderr);
  const lines = first.rows.map(({ id, status, detail }) => `${id} ${status}: ${detail}`);
  return { ...first, code, outcome, lines, outputs: stdout + readFileSync(report, "utf8") };
}

test("etcd-ts supports every row, and no output has a private key", async () => {
  const { code, lines, outputs } = await conformance("ts", "tls,token");
  assert.equal(lines.filter((line) => line.includes(" supported:")).length, 13, lines.join("\n"));
  assert.equal(code, 0);
  assert.doesNotMatch(outputs, /PRIVATE KEY/);
});

test("a store that checks neither certificates nor tokens fails each kind of row", async () => {
  const file = targetFile("lax", { ...ETCD_ARGUMENTS, mutualTls: [], revocationList: [] }, LAX_TOKENS);
  const only = "tls.no-certificate,tls.foreign,tls.expired,tls.split-revoked,tls.common-name,token";
  const { code, rows, crashed } = await conformance(file, only);
  assert.deepEqual(
    rows.map(({ id, status, difference }) => [id, status, difference?.kind, difference?.method]),
    [
      ...["no-certificate", "foreign", "expired", "split-revoked"].map((id) => [
        `tls.${id}`,
        "wrong",
        "admitted",
        "GET /version",
      ]),
      ["tls.common-name", "unsupported", undefined, undefined],
      ...["forged", "expired", "no-user"].map((id) => [`token.${id}`, "wrong", "success", "KV.Range"]),
      ["token.no-revision", "wrong", "exit", "KV.Range"],
    ],
  );
  assert.deepEqual(
    rows.slice(0, 4).map(({ exchanges }) => exchanges.at(-1).request.transport),
    Array(4).fill("TLSv1.3"),
  );
  assert.match(rows[0].detail, /\bclient\b/);
  assert.match(rows[3].detail, /\bHTTP\b.*revoked/);
  assert.match(rows[8].difference.reason, /\b3$/);
  assert.match(rows[4].detail, /^KV.Range: INVALID_ARGUMENT 'etcdserver: user name is empty'$/);
  for (const { difference } of rows.slice(5, 8))
    assert.equal(difference.expectedError, "etcdserver: invalid auth token");
  assert.deepEqual([code, crashed], [2, ["n1"]]);
});

test("a row or group that --only names is inconclusive if it does not apply to the store", async () => {
  const { code, outcome } = await conformance(targetFile("plain", {}), "range.key,tls,token.forged");
  assert.deepEqual(
    outcome.reasons.map(({ summary }) => /^(\S+) .*(argumentsFor\.\w+)/.exec(summary)?.slice(1)),
    [
      ["tls", "argumentsFor.tls"],
      ["token.forged", "argumentsFor.jwt"],
    ],
  );
  assert.equal(code, 3);
});

/** Leaves two of the slow rows: `lease.renewal`, which applies to every store, and `token.expired`. */
const SLOW_BUT_TWO = "cluster-wide,lease.expiry";

test("a file without the arguments keeps its verdict, unless the user's previous file had them", async () => {
  const plain = targetFile("plain", {});
  const { code, inapplicable, verdicts } = await conformance(plain, "slow", "--skip", SLOW_BUT_TWO);
  assert.equal(code, 0);
  assert.deepEqual(
    inapplicable.map(({ id }) => id),
    ["token.expired"],
  );
  assert.doesNotMatch(verdicts.flatMap(({ untested }) => untested).join(), /tls|token/);

  const gated = await conformance(plain, "token", "--against", targetFile("last", { jwt: ETCD_ARGUMENTS.jwt }));
  assert.equal(gated.code, 1);
  assert.deepEqual(
    gated.outcome.reasons.map(({ kind }) => kind),
    ["threshold", "inconclusive"],
  );
  assert.match(gated.outcome.reasons[0].summary, new RegExp(FEATURE_NAMES.jwt));

  const shipped = await conformance(plain, "range.key", "--against", "grpc-proxy");
  assert.equal(shipped.code, 0);
  const warning = shipped.outcome.notes.find(({ summary }) => summary.includes(FEATURE_NAMES.jwt));
  assert.match(warning?.summary ?? "", /grpc-proxy/);
});

test("a row that is not applicable to the previous build may be unsupported, but not wrong", async () => {
  const file = targetFile("first", { tls: ETCD_ARGUMENTS.tls, mutualTls: [] });
  const { rows } = await conformance(file, "tls.expired,tls.common-name", "--against", targetFile("before", {}));
  const results = rows.map(({ status, exemption }) => `${status}, ${exemption?.kind ?? "not exempt"}`);
  assert.deepEqual(results, ["wrong, not exempt", "unsupported, previous-build"]);
});

test("a store that does not start with its arguments is inconclusive, and keeps its other rows", async () => {
  const { code, rows } = await conformance(targetFile("typo", { jwt: ["--no-such-flag"] }), "range.key,token.forged");
  assert.deepEqual(
    rows.map(({ status, cause }) => [status, cause]),
    [
      ["supported", undefined],
      ["not-tested", "prerequisite"],
    ],
  );
  assert.match(rows[1].detail, /^its cluster did not start.*no-such-flag/);
  assert.equal(code, 3);
});
