/** Checks the error catalogue against the errors in etcd's source: same texts, same codes, none missing. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { ETCD_ERRORS, type EtcdError } from "../../../src/etcd/errors.ts";
import { NO_ETCD_SOURCE, readEtcdSource } from "../../support/etcd-source.ts";

const CODES = [
  "OK",
  "Canceled",
  "Unknown",
  "InvalidArgument",
  "DeadlineExceeded",
  "NotFound",
  "AlreadyExists",
  "PermissionDenied",
  "ResourceExhausted",
  "FailedPrecondition",
  "Aborted",
  "OutOfRange",
  "Unimplemented",
  "Internal",
  "Unavailable",
  "DataLoss",
  "Unauthenticated",
];

test("every error of etcd's API is in the catalogue with its code", { skip: NO_ETCD_SOURCE }, () => {
  const source = readEtcdSource("api", "v3rpc/rpctypes/error.go");
  // For a few errors the server returns the client's form, which has no gRPC status and so arrives as Unknown.
  const mapping = readEtcdSource("server", "etcdserver/api/v3rpc/util.go");
  const declarations = source.matchAll(/ErrGRPC(\w+) += status\.\w+\(codes\.(\w+), "(.*)"\)/g);
  const declared = [...declarations].map(([, name, code, text]) => {
    const clientForm = new RegExp(`(\\w+) += Error\\(ErrGRPC${name}\\)`).exec(source)?.[1];
    return `${mapping.includes(`rpctypes.${clientForm},`) ? "Unknown" : code}: ${text}`;
  });
  const known = new Set(Object.values<EtcdError>(ETCD_ERRORS).map(({ code, message }) => `${CODES[code]}: ${message}`));
  assert.ok(declared.length > 60, `only ${declared.length} errors found in the source`);
  assert.deepEqual(
    declared.filter((error) => !known.has(error)),
    [],
  );
});

test("the errors that etcd sends unmapped are in the catalogue as Unknown", () => {
  const codes = new Map(Object.values<EtcdError>(ETCD_ERRORS).map(({ code, message }) => [message, CODES[code]]));
  for (const message of [
    "auth: authentication failed, password was given for no password user",
    "not a primary lessor",
    "election: no leader",
    "election: not leader",
    '"leader" field must be provided',
  ])
    assert.equal(codes.get(message), "Unknown", message);
});

test("no two errors share a text, and each has a valid gRPC code", () => {
  const errors = Object.values<EtcdError>(ETCD_ERRORS);
  assert.equal(new Set(errors.map(({ message }) => message)).size, errors.length);
  for (const { code } of errors) assert.ok(code > 0 && code < CODES.length);
});
