/** Tests which targets are excused for a row on certificates or tokens, and for what. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { ROWS } from "../../../src/harness/conformance/catalogue.ts";
import { evidenceOfNames } from "../../../src/harness/conformance/conformance.ts";
import type { Difference } from "../../../src/harness/conformance/result.ts";
import { whyInapplicable, whySecuresLess } from "../../../src/harness/conformance/secured.ts";
import { resultOf, unexplainedCrashes } from "../../../src/harness/conformance/verdict.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { TARGET_FILE } from "../../../src/harness/targets/file/kind.ts";

const PANIC: Difference = { kind: "exit", method: "KV.Range", reason: "interface conversion: interface {} is nil" };
const ADMITTED: Difference = { kind: "admitted", method: "KV.Range" };

function wrong(id: string, difference: Difference, goEtcdVersion: string | undefined) {
  const row = ROWS.find((one) => one.id === id) ?? assert.fail(id);
  const observation = {
    status: "wrong",
    difference,
    crashes: [{ member: "n1", reason: "panic" }],
    detail: "",
    exchanges: [],
    durationMs: 0,
  } as const;
  return resultOf(row, observation, { version: "3.4.23", goEtcdVersion, knownIssues: [], deviations: [] });
}

test("only the affected releases of Go etcd are excused, whatever version another store reports", () => {
  const versions = [undefined, "3.4.24", "3.4.45", "3.5.7", "3.5.31", "3.5.32", "3.6.12", "3.6.13", "3.7.0"];
  const excused = (id: string, difference: Difference) =>
    versions.filter((one) => wrong(id, difference, one).exemption);
  assert.deepEqual(excused("token.no-user", PANIC), ["3.4.24", "3.4.45", "3.5.7"]);
  assert.deepEqual(excused("tls.split-revoked", ADMITTED), ["3.4.45", "3.5.31", "3.6.12"]);
  assert.deepEqual(excused("tls.revoked", ADMITTED), []);
  assert.deepEqual(excused("tls.split-revoked", { ...ADMITTED, method: "GET /version" }), []);
  assert.deepEqual(excused("token.no-user", { kind: "success", method: "KV.Range", expectedError: "" }), []);
});

test("the arguments that only the previous file has are named", () => {
  const target = (name: string) => ({ name, plan: { target: TARGET_FILE.parse(name) }, registry: BUILT_IN });
  const own = target("workloads/targets/kine.yaml");
  assert.equal(whySecuresLess(target("kine"), own), null);
  const reason = whySecuresLess(target("workloads/targets/grpc-proxy.yaml"), own);
  assert.match(
    `${reason}`,
    /kine\.yaml promises less than \S+grpc-proxy\.yaml: it gives up the arguments for JSON Web Tokens and a revocation list$/,
  );
});

test("an exit is a crash unless it is the known bug itself", () => {
  const unexplainedExits = (rows) => rows.flatMap(unexplainedCrashes).map(({ member }) => member);
  assert.deepEqual(unexplainedExits([wrong("token.no-user", PANIC, "3.4.23")]), []);
  assert.deepEqual(unexplainedExits([wrong("token.no-user", { ...PANIC, reason: "out of memory" }, "3.4.23")]), ["n1"]);
  assert.deepEqual(unexplainedExits([wrong("tls.split-revoked", ADMITTED, "3.6.12")]), ["n1"]);
});

test("a row does not apply to a target file that lacks its arguments", () => {
  const plan = { target: TARGET_FILE.parse("workloads/targets/kine.yaml") };
  const row = ROWS.find(({ id }) => id === "token.expired");
  assert.equal(whyInapplicable(row, plan, []), "the target file has no argumentsFor.jwt");
});

test("a name under --only to which no row applies is not tested", () => {
  const target = { target: "t", rows: [{ id: "range.key" }], inapplicable: [{ id: "tls.expired", reason: "no TLS" }] };
  assert.deepEqual(
    evidenceOfNames(target, { only: ["range.key", "tls"], rows: ROWS }).map(({ summary }) => summary),
    ["tls on t is not tested: no TLS"],
  );
});
