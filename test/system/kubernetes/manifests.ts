/** Loads the Kubernetes manifests, validates them against their schemas, and addresses their fields by JSON pointer. */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { parseAllDocuments } from "yaml";

const FOLDER = join("docker", "kubernetes");

export type Json = string | number | boolean | null | Json[] | { [key: string]: Json };
export type Fields = { [key: string]: Json };

export interface Manifest extends Fields {
  apiVersion: string;
  kind: string;
  metadata: Fields;
}

/**
 * Returns every document of every manifest file, in a fixed order. Throws on invalid YAML, including duplicate keys.
 */
export function readManifests(): Manifest[] {
  const files = readdirSync(FOLDER).filter((name) => name.endsWith(".yaml"));
  return files.sort().flatMap((name) =>
    parseAllDocuments(readFileSync(join(FOLDER, name), "utf8")).map((document) => {
      const [error] = [...document.errors, ...document.warnings];
      if (error !== undefined) throw error;
      return document.toJS() as Manifest;
    }),
  );
}

/** Validator packages by apiVersion, generated from Kubernetes' OpenAPI schemas and the Prometheus operator's CRD. */
const PACKAGES: Readonly<Record<string, Readonly<Record<string, Validator>>>> = {
  v1: await import("kubernetes-models/v1"),
  "apps/v1": await import("kubernetes-models/apps/v1"),
  "batch/v1": await import("kubernetes-models/batch/v1"),
  "networking.k8s.io/v1": await import("kubernetes-models/networking.k8s.io/v1"),
  "policy/v1": await import("kubernetes-models/policy/v1"),
  "rbac.authorization.k8s.io/v1": await import("kubernetes-models/rbac.authorization.k8s.io/v1"),
  "monitoring.coreos.com/v1": await import("@kubernetes-models/prometheus-operator/monitoring.coreos.com/v1"),
};

interface Validator {
  readonly prototype: { validate(this: unknown): void };
}

/**
 * Returns the manifest's schema violations. The API server rejects unknown fields but the schemas do not. A validator
 * reads every field that it knows, so any field that it did not read is reported as unknown.
 */
export function schemaProblems(manifest: Manifest): string[] {
  const validator = PACKAGES[manifest.apiVersion]?.[manifest.kind];
  if (validator === undefined) return [`no schema for ${manifest.apiVersion} ${manifest.kind}`];
  const readPaths = new Set<string>();
  try {
    validator.prototype.validate.call(recordingReads(manifest, "", readPaths));
  } catch (error) {
    return [(error as Error).message];
  }
  return pathsOf(manifest)
    .filter((path) => !readPaths.has(path))
    .map((path) => `unknown field ${path}`);
}

/** Wraps a value in a proxy that records the paths of all fields that are read. */
function recordingReads(value: Json, path: string, readPaths: Set<string>): unknown {
  if (typeof value !== "object" || value === null) return value;
  return new Proxy(value, {
    get(target, key) {
      const field = (target as Record<PropertyKey, Json>)[key];
      if (typeof key !== "string" || !Object.hasOwn(target, key)) return field;
      const inner = `${path}/${escaped(key)}`;
      readPaths.add(inner);
      return recordingReads(field as Json, inner, readPaths);
    },
  });
}

/** Escapes a key for a JSON pointer (RFC 6901), because label names contain slashes. */
function escaped(key: string): string {
  return key.replaceAll("~", "~0").replaceAll("/", "~1");
}

function unescaped(key: string): string {
  return key.replaceAll("~1", "/").replaceAll("~0", "~");
}

/** Splits a JSON pointer into its parent's pointer and the unescaped key. */
export function split(path: string): readonly [parentPath: string, key: string] {
  const slash = path.lastIndexOf("/");
  return [path.slice(0, slash), unescaped(path.slice(slash + 1))];
}

/** Returns the JSON pointers of all fields and list items, such as "/spec/replicas". */
export function pathsOf(value: Json, path = ""): string[] {
  if (typeof value !== "object" || value === null) return [];
  return Object.entries(value).flatMap(([key, inner]) => {
    const pointer = `${path}/${escaped(key)}`;
    return [pointer, ...pathsOf(inner, pointer)];
  });
}

/** Returns the value at a JSON pointer, or undefined if there is none. */
export function at(value: Json, path: string): Json | undefined {
  let found: Json | undefined = value;
  for (const key of path.split("/").slice(1))
    found = typeof found === "object" && found !== null ? (found as Fields)[unescaped(key)] : undefined;
  return found;
}
