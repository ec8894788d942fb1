/** The classes of the errors that etcd and the harness's clients report. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { ETCD_ERRORS } from "../../../src/etcd/errors.ts";
import {
  classifyError,
  type ErrorClass,
  ETCD_MESSAGES,
  isRefusal,
  isUnavailable,
} from "../../../src/harness/model/etcd-errors.ts";
import { CANCELLED_REASON, DEADLINE_REASON, NOT_CONNECTED_REASON } from "../../../src/harness/model/history.ts";

const EXAMPLES: Record<ErrorClass, string[]> = {
  timeout: [
    DEADLINE_REASON,
    "unknown: context deadline exceeded",
    "unavailable: etcdserver: request timed out, possibly due to previous leader failure",
    "unavailable: etcdserver: request timed out, possibly due to connection lost",
  ],
  backpressure: ["unknown: etcdserver: too many requests", "resource exhausted: etcdserver: too many requests"],
  "no-space": [`resource exhausted: ${ETCD_MESSAGES.noSpace}`],
  "disk-full": ["unknown: write member/wal/0.tmp: no space left on device", "No space left on device", "ENOSPC: write"],
  compacted: [`out of range: ${ETCD_MESSAGES.compacted}`, "mvcc: required revision has been compacted"],
  "future-revision": [ETCD_MESSAGES.futureRevision],
  "key-not-found": [ETCD_MESSAGES.keyNotFound],
  "lease-not-found": [`not found: ${ETCD_MESSAGES.leaseNotFound}`, "unknown: lease not found"],
  "lease-exists": [ETCD_ERRORS.leaseExists.message],
  "member-not-found": [ETCD_ERRORS.memberNotFound.message],
  "session-expired": ["unknown: mutex: session is expired"],
  "no-election-leader": ["unknown: election: no leader"],
  "not-election-leader": ["unknown: election: not leader"],
  "no-user": [ETCD_ERRORS.userEmpty.message],
  "lost-leader": [
    "unavailable: etcdserver: no leader",
    "unknown: etcdserver: leader changed",
    "unknown: not a primary lessor",
  ],
  "dropped-proposal": ["unknown: raft proposal dropped"],
  "lost-connection": [NOT_CONNECTED_REASON, "unavailable: the connection is closed", "unknown: context canceled"],
  "lease-ttl-too-large": ["out of range: etcdserver: too large lease TTL"],
  "empty-watch-range": ["mvcc: watcher range is empty", "canceled: mvcc: watcher range is empty"],
  "learner-not-ready": ["etcdserver: can only promote a learner member which is in sync with leader"],
  "unhealthy-cluster": ["unavailable: etcdserver: unhealthy cluster"],
  "user-not-found": [ETCD_ERRORS.userNotFound.message],
  "role-not-found": [ETCD_ERRORS.roleNotFound.message],
  "permission-denied": [
    ETCD_ERRORS.permissionDenied.message,
    "unknown: auth: permission denied",
    "canceled: rpc error: code = PermissionDenied desc = etcdserver: permission denied",
  ],
  unimplemented: ["unimplemented: unknown method RangeStream"],
  unavailable: ["unavailable: etcdserver: not capable"],
  other: ["", CANCELLED_REASON, "internal: the stream is unavailable: no reason", ETCD_ERRORS.duplicateKey.message],
};

test("an error has one class, whichever status it comes with", () => {
  for (const [expected, reasons] of Object.entries(EXAMPLES))
    for (const reason of reasons) assert.equal(classifyError(reason), expected, reason);
});

test("a lost leader, proposal or connection is unavailability, and never a refusal", () => {
  for (const reason of [...EXAMPLES["lost-leader"], ...EXAMPLES["dropped-proposal"], ...EXAMPLES["lost-connection"]])
    assert.deepEqual([isUnavailable(reason), isRefusal(reason)], [true, false], reason);
  for (const reason of [...EXAMPLES.timeout, ...EXAMPLES.backpressure])
    assert.deepEqual([isUnavailable(reason), isRefusal(reason)], [false, false], reason);
});

test("no delay explains any other error, even with the status Unavailable", () => {
  for (const reason of [
    ...EXAMPLES.unavailable,
    ...EXAMPLES["unhealthy-cluster"],
    ...EXAMPLES["no-space"],
    ...EXAMPLES["no-election-leader"],
  ])
    assert.ok(isRefusal(reason), reason);
});

test("the exact messages are those that a server sends", () => {
  const sent: string[] = Object.values(ETCD_ERRORS).map(({ message }) => message);
  for (const message of Object.values(ETCD_MESSAGES)) assert.ok(sent.includes(message), message);
});
