/**
 * Checks docker/kubernetes without a cluster: against Kubernetes' schemas, against each other, and against the programs
 * that they start.
 */
import assert from "node:assert/strict";
import { globSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { freePorts, ServerProcess } from "../../support/etcd-server.ts";
import { consistencyProblems, probedPaths } from "./consistency.ts";
import {
  at,
  type Fields,
  type Json,
  type Manifest,
  pathsOf,
  readManifests,
  schemaProblems,
  split,
} from "./manifests.ts";

/** Returns a copy of the manifest with `change` applied. */
function changed(manifest: Manifest, change: (copy: Manifest) => void): Manifest {
  const copy = structuredClone(manifest);
  change(copy);
  return copy;
}

test("every manifest matches the schema of its kind", () => {
  const manifests = readManifests();
  assert.deepEqual(manifests.map(({ kind }) => kind).sort(), [
    "Job",
    "NetworkPolicy",
    "PersistentVolumeClaim",
    "PodDisruptionBudget",
    "Role",
    "RoleBinding",
    "Service",
    "Service",
    "ServiceAccount",
    "ServiceMonitor",
    "StatefulSet",
  ]);
  for (const manifest of manifests) assert.deepEqual(schemaProblems(manifest), [], manifest.kind);
});

test("the policy is applied only by name, and is part of each command that installs into a new namespace", () => {
  const withPolicy = globSync("docker/kubernetes/*.yaml").filter((file) =>
    /^kind: NetworkPolicy$/m.test(readFileSync(file, "utf8")),
  );
  assert.deepEqual(withPolicy, ["docker/kubernetes/network-policy.yaml"]);
  for (const file of ["docker/kubernetes/statefulset.yaml", "docs/etcd-ts/server.md"]) {
    const [, command = ""] = /kubectl create namespace etcd-ts &&\n(.*)/.exec(readFileSync(file, "utf8")) ?? [];
    // The policy comes first, so that no member ever runs with its peer port open.
    assert.match(command, /apply -f docker\/kubernetes\/network-policy\.yaml .*statefulset\.yaml/, file);
  }
});

/** Matches the entries of maps whose keys are arbitrary. */
const FREE_KEYS = /\/(labels|matchLabels|selector|requests|limits)\/[^/]+$/;

test("misspelling any field is detected", () => {
  let misspelt = 0;
  for (const manifest of readManifests()) {
    for (const path of pathsOf(manifest)) {
      const [parentPath, key] = split(path);
      const isFreeKey = FREE_KEYS.test(path) && typeof at(manifest, path) === "string";
      if (isFreeKey || Array.isArray(at(manifest, parentPath))) continue;
      const wrong = changed(manifest, (copy) => {
        const parent = at(copy, parentPath) as Fields;
        parent[`${key}s`] = parent[key] as Json;
        delete parent[key];
      });
      assert.notDeepEqual(schemaProblems(wrong), [], `${manifest.kind}: ${path}s`);
      misspelt++;
    }
  }
  assert.ok(misspelt > 150, `${misspelt} fields`);
});

test("giving any value the wrong type is detected", () => {
  for (const manifest of readManifests()) {
    for (const path of pathsOf(manifest)) {
      if (typeof at(manifest, path) === "object") continue;
      const [parentPath, key] = split(path);
      const wrong = changed(manifest, (copy) => {
        (at(copy, parentPath) as Fields)[key] = [];
      });
      assert.notDeepEqual(schemaProblems(wrong), [], `${manifest.kind}: ${path}`);
    }
  }
});

test("the manifests are consistent with each other, with etcd-ts' flags and with faultline's command line", () => {
  assert.deepEqual(consistencyProblems(readManifests()), []);
});

/** Values that no consistency check constrains: quantities, durations, images and purely descriptive fields. */
const FREE_VALUES = [
  /\/(image|imagePullPolicy|cpu|memory|storage|accessModes\/0|fsGroupChangePolicy|failureThreshold) /,
  /(Seconds|AfterFinished|\/interval|\/scrapeTimeout) /,
  /^StatefulSet\/spec\/(updateStrategy\/type|template\/spec\/containers\/0\/name) /,
  /^Job\/spec\/template\/metadata\/labels\//,
  /^[A-Z]\w+\/(metadata\/|apiVersion|kind)/,
  / --data-dir=/,
  /\/httpGet\/path /,
];

test("changing any constrained value is detected", () => {
  const manifests = readManifests();
  let checked = 0;
  for (const [i, manifest] of manifests.entries()) {
    for (const path of pathsOf(manifest)) {
      const value = at(manifest, path) as Json;
      const free = FREE_VALUES.some((pattern) => pattern.test(`${manifest.kind}${path} ${value}`));
      if (typeof value === "object" || free) continue;
      const [parentPath, key] = split(path);
      const wrong = changed(manifest, (copy) => {
        const other = typeof value === "number" ? value + 1 : typeof value === "boolean" ? !value : `${value}x`;
        (at(copy, parentPath) as Fields)[key] = other;
      });
      assert.notDeepEqual(consistencyProblems(manifests.with(i, wrong)), [], `${manifest.kind}: ${path}`);
      checked++;
    }
  }
  assert.ok(checked > 80, `${checked} values`);
});

test("changing a referenced name or label in only one place is detected", () => {
  const manifests = readManifests();
  const named = ["StatefulSet", "PersistentVolumeClaim", "Service"];
  for (const [i, manifest] of manifests.entries()) {
    // No other manifest refers to the client Service by name.
    if (!named.includes(manifest.kind) || (manifest.metadata["name"] === "etcd" && manifest.kind === "Service"))
      continue;
    const renamed = changed(manifest, (copy) => {
      copy.metadata["name"] = "other";
    });
    assert.notDeepEqual(consistencyProblems(manifests.with(i, renamed)), [], `${manifest.kind}: name`);
  }
  const set = manifests.findIndex(({ kind }) => kind === "StatefulSet");
  const relabelled = changed(manifests[set] as Manifest, (copy) => {
    (at(copy, "/spec/template/metadata/labels") as Fields)["app.kubernetes.io/instance"] = "other";
  });
  assert.equal(consistencyProblems(manifests.with(set, relabelled)).length, 7);
});

test("etcd-ts serves the paths that the probes and Prometheus request", async (t) => {
  const manifests = readManifests();
  const members = manifests.find(({ kind }) => kind === "StatefulSet") as Manifest;
  const [clientPort] = (await freePorts(t, 1)) as [number];
  const server = new ServerProcess(t, { clientPort });
  server.start();
  await server.ready();
  for (const path of [...probedPaths(members), "/metrics"]) assert.equal(await server.health(path), 200, path);
  assert.equal(await server.health("/nowhere"), 404);
});
