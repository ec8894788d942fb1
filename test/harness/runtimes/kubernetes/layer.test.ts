/** Tests the Kubernetes layer's decisions: whose namespace is dead, what a status means, what an archive may do. */
import assert from "node:assert/strict";
import {
  chmodSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { refusalError } from "../../../../src/harness/runtimes/kubernetes/api/failures.ts";
import type { Pod } from "../../../../src/harness/runtimes/kubernetes/api/objects.ts";
import {
  EXITED_TIMEOUT_MS,
  namespaceMetadata,
  resultsAnnotation,
  resultsOf,
  SILENCE_TIMEOUT_MS,
  standingOf,
} from "../../../../src/harness/runtimes/kubernetes/namespace/ownership.ts";
import { packFiles, packFolder, Unpacker } from "../../../../src/harness/runtimes/kubernetes/pods/archive.ts";
import { LogPosition } from "../../../../src/harness/runtimes/kubernetes/pods/log.ts";
import { whyLost, whyPending, whyUnscheduled } from "../../../../src/harness/runtimes/kubernetes/pods/status.ts";
import { kubernetesSettings } from "../../../../src/harness/runtimes/kubernetes/settings.ts";
import { temporaryFolder } from "../../../support/resources.ts";

const root = temporaryFolder();
const newFolder = (): string => mkdtempSync(join(root, "folder-"));

const OWN = namespaceMetadata("0123456789ab", { run: "r", machine: "here", pid: 7, start: "s" }, 1_000_000);
const seenFrom = (machine: string, silentMs: number, running: boolean, namespace = OWN): string =>
  standingOf(namespace, { serverTimeMs: 1_000_000 + silentMs, machine, isRunning: () => running }).kind;

test("a context and an image must be named, by an option or a variable", () => {
  assert.throws(() => kubernetesSettings({ image: "i" }, {}), /--kube-context.*current context is never used/);
  assert.throws(() => kubernetesSettings({ context: "c" }, {}), /--kube-image/);
  const environment = { FAULTLINE_KUBE_CONTEXT: "other", FAULTLINE_KUBE_IMAGE: "i" };
  const { context, image } = kubernetesSettings({ context: "c" }, environment);
  assert.deepEqual([context, image], ["c", "i"]);
});

test("another machine's run is dead only after a long silence, whatever runs here under its process ID", () => {
  assert.equal(seenFrom("elsewhere", SILENCE_TIMEOUT_MS, false), "alive");
  assert.equal(seenFrom("elsewhere", SILENCE_TIMEOUT_MS + 1, true), "dead");
});

test("this machine's run is alive while its process runs, and dead once that has exited and the heartbeat too", () => {
  assert.equal(seenFrom("here", 10 * SILENCE_TIMEOUT_MS, true), "alive");
  assert.equal(seenFrom("here", EXITED_TIMEOUT_MS, false), "exited");
  assert.equal(seenFrom("here", EXITED_TIMEOUT_MS + 1, false), "dead");
});

test("a namespace that lacks any one of the marks is never taken for ours", () => {
  const others = [
    { ...OWN, name: "production" },
    { ...OWN, name: "faultline-ba9876543210" },
    ...Object.keys(OWN.labels ?? {}).map((key) => ({ ...OWN, labels: { ...OWN.labels, [key]: "x" } })),
    ...Object.keys(OWN.annotations ?? {}).flatMap((key) =>
      ["", "null", "{}"].map((value) => ({ ...OWN, annotations: { ...OWN.annotations, [key]: value } })),
    ),
  ];
  assert.equal(others.length, 10);
  for (const other of others) assert.equal(seenFrom("here", 10 * SILENCE_TIMEOUT_MS, false, other), "foreign");
});

test("a run folder's name from the cluster cannot lead out of the reports folder", () => {
  const runOf = (run: string) => resultsOf({ annotations: resultsAnnotation({ run, pod: "load", image: "i" }) })?.run;
  assert.equal(runOf("20260101-000000-a.b-1"), "20260101-000000-a.b-1");
  for (const run of ["", "..", "../x", "/x", "a/../../x", "a\\b"]) assert.equal(runOf(run), undefined, run);
});

test("refusals by the API server become one line that names the cause", () => {
  const status = (message: string): string => JSON.stringify({ kind: "Status", message });
  const refusalText = (context: string, status: number, body: string): string =>
    refusalError(context, { method: "GET", status, body }).message;
  assert.match(refusalText("c", 401, ""), /context c rejects its credentials: log in again$/);
  assert.match(refusalText("c", 403, status('User "u" cannot create resource "pods"')), /^missing permission: .*rbac/);
  assert.match(refusalText("c", 403, status("forbidden: exceeded quota: q")), /^a resource quota is in the way/);
  assert.match(refusalText("c", 502, "x".repeat(10_000)), /^the API server .* 502: x{600}…$/);
});

test("a pod's status tells a failed pull, an eviction, a deletion and an OOM kill apart", () => {
  const pod = (status: NonNullable<Pod["status"]>): Pod => ({
    metadata: { name: "n1", uid: "u", resourceVersion: "1" },
    spec: {},
    status,
  });
  const waiting = (reason: string, message: string): Pod =>
    pod({ containerStatuses: [{ name: "main", image: "i:1", state: { waiting: { reason, message } } }] });
  assert.match(whyLost("n1", waiting("ErrImagePull", "not found")) ?? "", /cannot pull the image i:1 \(not found\)/);
  assert.equal(whyLost("n1", waiting("ErrImagePull", "pull QPS exceeded")), null);
  const head = 'failed to resolve reference "r.test:500/i:503": ';
  for (const cause of [
    "unexpected status from HEAD request to https://r.test/v2/i/manifests/1: 503 Service Unavailable",
    "unexpected status code https://r.test/v2/i/manifests/1: 429 Too Many Requests",
    "dial tcp 192.0.2.1:443: i/o timeout",
    "dial tcp 192.0.2.1:443: connect: connection refused",
    "net/http: TLS handshake timeout",
    "failed to copy: unexpected EOF",
    "net/http: timeout awaiting response headers",
    "dial tcp: lookup r.test on 192.0.2.1:53: server misbehaving",
    "unexpected status from HEAD request to https://r.test/v2/denied/manifests/1: 502 Bad Gateway",
    "dial tcp: lookup r.test: no such host",
    "an unfamiliar cause",
  ]) {
    assert.equal(whyLost("n1", waiting("ErrImagePull", head + cause)), null, cause);
    assert.equal(whyPending(waiting("ErrImagePull", head + cause)), head + cause);
  }
  assert.equal(whyLost("n1", waiting("ImagePullBackOff", 'Back-off pulling image "i:1"')), null);
  for (const cause of [
    "not found",
    "401 Unauthorized",
    "403 Forbidden",
    "manifest unknown",
    "pull access denied",
    "x509: certificate signed by unknown authority",
  ])
    for (const reason of ["ErrImagePull", "ImagePullBackOff"])
      assert.match(whyLost("n1", waiting(reason, head + cause)) ?? "", /cannot pull the image/, cause);
  assert.equal(whyLost("n1", waiting("ImagePullBackOff", 'Back-off pulling image "forbidden:1"')), null);
  assert.equal(whyLost("n1", waiting("RunContainerError", "context deadline exceeded")), null);
  const asRoot = waiting("CreateContainerConfigError", "container has runAsNonRoot and image will run as root");
  assert.match(whyLost("n1", asRoot) ?? "", /cannot start: container has runAsNonRoot/);
  const wrongProgram = { exitCode: 255, message: "exec /usr/local/bin/node: exec format error\n" };
  for (const foreign of [
    waiting("ErrImagePull", "failed to pull and unpack image: no match for platform in manifest: not found"),
    pod({ containerStatuses: [{ name: "main", image: "i:1", state: { terminated: wrongProgram } }] }),
  ])
    assert.match(whyLost("n1", foreign) ?? "", /the image i:1 is built for another architecture .* --platform/);
  assert.equal(whyLost("n1", waiting("ContainerCreating", "")), null);
  assert.equal(whyLost("n1", undefined), "pod n1 was deleted");
  const evicted = pod({ conditions: [{ type: "DisruptionTarget", status: "True", message: "drain" }] });
  assert.equal(whyLost("n1", evicted), "pod n1 was evicted: drain");
  const terminated = { exitCode: 137, reason: "OOMKilled" };
  const killed = pod({ containerStatuses: [{ name: "main", image: "i", state: { terminated } }] });
  assert.equal(whyLost("n1", killed), "pod n1 ran out of memory");
  const message = "0/3 nodes are available: 3 Insufficient cpu. preemption: 0/3 nodes are available";
  const unscheduled = pod({ conditions: [{ type: "PodScheduled", status: "False", message }] });
  assert.equal(whyUnscheduled(unscheduled), "0/3 nodes are available: 3 Insufficient cpu.");
});

test("a log that is read again yields each line once, also lines with equal timestamps", () => {
  const line = (ns: number, text: string): string => `2026-01-01T00:00:00.00000000${ns}Z ${text}`;
  const position = new LogPosition();
  const first = [line(1, "a"), line(2, "b"), line(2, "b")];
  assert.deepEqual([...first, "unable to retrieve container logs"].map(position.resume()), ["a", "b", "b", null]);
  assert.deepEqual([...first, line(2, "c"), line(3, "")].map(position.resume()), [null, null, null, "c", ""]);
});

test("a folder's regular files survive an archive that arrives byte by byte, and its links are left out", async () => {
  const [from, to] = [newFolder(), newFolder()];
  mkdirSync(join(from, "logs"));
  writeFileSync(join(from, "logs", "ü.log"), "\n\nline\n");
  writeFileSync(join(from, "empty"), "");
  symlinkSync(join(from, "empty"), join(from, "link"));
  const unpacker = new Unpacker(to, 7);
  for await (const chunk of packFolder(from))
    for (const byte of chunk) {
      assert.equal(unpacker.isComplete, false);
      unpacker.write(Buffer.of(byte));
    }
  assert.equal(unpacker.isComplete, true);
  assert.deepEqual(readdirSync(to, { recursive: true }).sort(), ["empty", "logs", "logs/ü.log"]);
  assert.equal(readFileSync(join(to, "logs", "ü.log"), "utf8"), "\n\nline\n");
});

test("a private file stays private, and no other permission travels", async () => {
  const [from, to] = [newFolder(), newFolder()];
  writeFileSync(join(from, "private"), "", { mode: 0o600 });
  writeFileSync(join(from, "program"), "");
  chmodSync(join(from, "program"), 0o4777);
  writeFileSync(join(to, "usual"), "");
  const unpacker = new Unpacker(to, 0);
  for await (const chunk of packFolder(from)) unpacker.write(chunk);
  const modeOf = (name: string): number => statSync(join(to, name)).mode & 0o7777;
  assert.deepEqual([modeOf("private"), modeOf("program")], [0o600, modeOf("usual")]);
});

test("an archive cannot leave its folder, overwrite a file or exceed its limit", () => {
  const parent = newFolder();
  const folder = join(parent, "inner");
  const unpack = (archive: string | Buffer): void => new Unpacker(folder, 4).write(Buffer.from(archive));
  for (const path of ["../x", join(parent, "x"), "a/../../x", "..\\x", "", "a//b", "a\0"])
    assert.throws(() => unpack(packFiles(new Map([[path, "1"]]))), /unsafe path/);
  assert.deepEqual(readdirSync(parent), []);
  assert.throws(() => unpack('["a",3]\n123["b",2]\n'), /exceed the limit/);
  assert.throws(() => unpack('["a",1]\n1\n'), /EEXIST/);
  for (const malformed of ['["c",-1]\n', "{}\n", "x".repeat(10_000)])
    assert.throws(() => unpack(malformed), /malformed/);
});
