/** Checks that the generated code is up to date and that the .proto files match etcd's API. */
import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import path from "node:path";
import test from "node:test";
// biome-ignore lint/correctness/noUnresolvedImports: Node gives a CommonJS module a default export.
import protobuf from "protobufjs";
import * as rpc from "../../src/proto/gen/rpc.ts";
import { NO_ETCD_SOURCE, readEtcdSource } from "../support/etcd-source.ts";
import { generateFormatted, PROTO_DIRECTORY, readProtoFiles } from "./generate.ts";
import { root } from "./messages.ts";
import { camelCase } from "./schema.ts";

const skip = NO_ETCD_SOURCE;

const ETCD_FILES = [
  ["api", "authpb/auth.proto"],
  ["api", "etcdserverpb/etcdserver.proto"],
  ["api", "etcdserverpb/raft_internal.proto"],
  ["api", "etcdserverpb/rpc.proto"],
  ["api", "membershippb/membership.proto"],
  ["api", "mvccpb/kv.proto"],
  ["server", "etcdserver/api/v3election/v3electionpb/v3election.proto"],
  ["server", "etcdserver/api/v3lock/v3lockpb/v3lock.proto"],
  ["server", "lease/leasepb/lease.proto"],
] as const;
const LEFT_OUT = new Set([
  // A proto2 message used only in etcd's WAL. Our WAL has its own metadata record.
  "etcdserverpb.Metadata",
  // etcd's peer request for a single lease. Our members use a batched request instead.
  "leasepb.LeaseInternalRequest",
  "leasepb.LeaseInternalResponse",
]);

function descendantsOf(parent: protobuf.ReflectionObject): readonly protobuf.ReflectionObject[] {
  if (!(parent instanceof protobuf.Namespace)) return [];
  return parent.nestedArray.flatMap((child) => [child, ...descendantsOf(child)]);
}

/** The messages, enums and services of etcd's own .proto files. */
function etcdDeclarations(): readonly protobuf.ReflectionObject[] {
  const etcd = new protobuf.Root();
  for (const [module, file] of ETCD_FILES) protobuf.parse(readEtcdSource(module, file), etcd, { keepCase: true });
  return descendantsOf(etcd.resolveAll()).filter(({ fullName }) => !LEFT_OUT.has(fullName.slice(1)));
}

/** Describes each field of a message, in the order of their numbers. */
function fieldsOf(message: protobuf.Type): readonly string[] {
  return message.fieldsArray
    .toSorted((a, b) => a.id - b.id)
    .map(({ repeated, partOf, type, name, id }) => {
      const label = partOf === null ? "singular" : `oneof ${partOf.name}`;
      return `${repeated ? "repeated" : label} ${type.split(".").at(-1)} ${message.name}.${name} = ${id}`;
    });
}

/** Asserts that an RPC has these messages in our .proto files, and its path and directions in the generated code. */
function assertRpc(service: string, name: string, request: string, response: string): void {
  const services: Record<string, Record<string, { path: string; requestStream: boolean; responseStream: boolean }>> = {
    ...rpc,
  };
  const declared = root.lookupService(service);
  const method = declared.methods[name];
  const generated = services[declared.name]?.[name];
  assert.ok(method && generated, `${service}.${name}`);
  assert.deepEqual(
    [
      generated.path,
      argument(generated.requestStream, method.resolvedRequestType),
      argument(generated.responseStream, method.resolvedResponseType),
    ],
    [`/${service}/${name}`, request, response],
  );
}

/** An RPC's request or response as a .proto file writes it. */
function argument(isStream: boolean | undefined, type: protobuf.Type | null): string {
  return `${isStream ? "stream " : ""}${type?.name}`;
}

test("generating again gives exactly the committed files", () => {
  const generated = generateFormatted(readProtoFiles());
  const directory = path.join(PROTO_DIRECTORY, "gen");
  assert.deepEqual(readdirSync(directory).sort(), [...generated.keys()].sort());
  for (const [name, text] of generated) assert.ok(readFileSync(path.join(directory, name), "utf8") === text, name);
});

test("every field is etcd's: number, type, label, oneof", { skip }, () => {
  const messages = etcdDeclarations().filter((declaration) => declaration instanceof protobuf.Type);
  assert.ok(messages.length > 100);
  const ours = messages.flatMap(({ fullName }) => fieldsOf(root.lookupType(fullName)));
  // InternalRaftRequest has one field of ours, for the v2 API.
  assert.deepEqual(
    ours.filter((field) => !field.includes(" InternalRaftRequest.v2 ")),
    messages.flatMap(fieldsOf),
  );
});

test("every enum value is etcd's", { skip }, () => {
  const enums = etcdDeclarations().filter((declaration) => declaration instanceof protobuf.Enum);
  assert.ok(enums.length > 5);
  for (const { fullName, values } of enums)
    assert.deepEqual({ ...root.lookupEnum(fullName).values }, { ...values }, fullName);
});

test("every RPC is etcd's: path, messages, direction", { skip }, () => {
  const services = etcdDeclarations().filter((declaration) => declaration instanceof protobuf.Service);
  assert.equal(services.length, 8);
  for (const service of services)
    for (const method of service.methodsArray) {
      const request = argument(method.requestStream, method.resolvedRequestType);
      const response = argument(method.responseStream, method.resolvedResponseType);
      assertRpc(service.fullName.slice(1), method.name, request, response);
    }
});

test("the health service, which has no .proto file in etcd's source, is gRPC's", () => {
  assert.deepEqual(fieldsOf(root.lookupType("grpc.health.v1.HealthCheckRequest")), [
    "singular string HealthCheckRequest.service = 1",
  ]);
  const response = root.lookupType("grpc.health.v1.HealthCheckResponse");
  assert.deepEqual(fieldsOf(response), ["singular ServingStatus HealthCheckResponse.status = 1"]);
  assert.deepEqual(
    { ...response.getEnum("ServingStatus") },
    { UNKNOWN: 0, SERVING: 1, NOT_SERVING: 2, SERVICE_UNKNOWN: 3 },
  );
  assertRpc("grpc.health.v1.Health", "Check", "HealthCheckRequest", "HealthCheckResponse");
  assertRpc("grpc.health.v1.Health", "Watch", "HealthCheckRequest", "stream HealthCheckResponse");
});

test("field names become camel case, acronyms included", () => {
  const cases = {
    range_end: "rangeEnd",
    TTL: "ttl",
    ID: "id",
    peerURLs: "peerUrls",
    member_ID: "memberId",
    targetID: "targetId",
  };
  for (const [name, camel] of Object.entries({
    ...cases,
    remaining_TTL: "remainingTtl",
    grantedTTL: "grantedTtl",
    prev_kv: "prevKv",
  }))
    assert.equal(camelCase(name), camel);
  assert.ok(root instanceof protobuf.Root);
});
