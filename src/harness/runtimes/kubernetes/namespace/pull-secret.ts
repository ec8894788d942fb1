/**
 * Makes a run's pull secret from a Docker config.json. Such a file has the logins of all the user's registries, so the
 * cluster gets only those that the kubelet's keyring (pkg/credentialprovider in Kubernetes) would use for the run.
 */
import { readFileSync } from "node:fs";
import { PlanError } from "../../../plan/error.ts";
import { PULL_SECRET } from "../pods/spec.ts";

/** The fields of a login that the kubelet authenticates with. It ignores tokens, and the case of the names. */
const LOGIN_FIELD = /^(auth|username|password)$/i;
/** The host in the names of Docker Hub's images, and the one under which `docker login` stores its login. */
const HUB = { image: "docker.io", login: "index.docker.io" } as const;

/** An image's repository, or the repositories that a login is for. */
interface Location {
  /** With its port, if it has one. */
  readonly host: string;
  /** Empty, or with a leading slash. */
  readonly path: string;
}

/** Only the file's `auths` count, because nodes cannot run its credential helpers. Throws `PlanError`. */
export function pullSecretOf(file: string, images: readonly string[], log: (text: string) => void): object {
  const logins = readLogins(file);
  const hasCredentials = (key: string): boolean => Object.keys(logins.get(key) ?? {}).length > 0;
  const keys = [...logins.keys()];
  if (!keys.some(hasCredentials)) throw new PlanError(`--kube-pull-secret: ${file} has no credentials under "auths"`);
  const used = images.flatMap((image) => keysFor(image, keys));
  // The images may be public, or already on the nodes.
  if (!used.some(hasCredentials))
    log(`warning: --kube-pull-secret: ${file} has no login for ${[...new Set(images)].join(" or ")}`);
  const auths = Object.fromEntries(used.map((key) => [key, logins.get(key)]));
  const stringData = { ".dockerconfigjson": JSON.stringify({ auths }) };
  return { metadata: { name: PULL_SECRET }, type: "kubernetes.io/dockerconfigjson", stringData };
}

function readLogins(file: string): ReadonlyMap<string, object> {
  let auths: Readonly<Record<string, object | null>>;
  try {
    // The decoder drops a byte-order mark.
    auths = JSON.parse(new TextDecoder().decode(readFileSync(file)))?.auths ?? {};
  } catch (error) {
    const reason = error instanceof SyntaxError ? "it is not JSON" : (error as Error).message;
    throw new PlanError(`--kube-pull-secret: cannot read ${file}: ${reason}`);
  }
  const usedFields = (login: object | null): object =>
    Object.fromEntries(Object.entries(login ?? {}).filter(([name]) => LOGIN_FIELD.test(name)));
  return new Map(Object.entries(auths).map(([key, login]) => [key, usedFields(login)]));
}

/** The keys of `auths` that the kubelet tries for the image: all that cover it, or else Docker Hub's for its images. */
export function keysFor(image: string, keys: readonly string[]): readonly string[] {
  const repository = repositoryOf(image);
  const covering = keys.filter((key) => covers(scopeOf(key), repository));
  if (covering.length > 0) return covering;
  // The kubelet takes a host without a dot or a port for a user of Docker Hub, even `localhost`.
  if (repository.host !== HUB.image && /[.:]/.test(repository.host)) return [];
  return keys.filter((key) => scopeOf(key).host === HUB.login && scopeOf(key).path === "");
}

/** The full name without its tag and digest: `node:26` is in docker.io/library/node. */
function repositoryOf(image: string): Location {
  const name = image.replace(/@.*/, "").replace(/:[^/]*$/, "");
  const [, host = HUB.image, path = name] = /^(localhost|[^/]*[.:A-Z][^/]*)\/(.*)$/.exec(name) ?? [];
  if (host !== HUB.image && host !== HUB.login) return { host, path: `/${path}` };
  return { host: HUB.image, path: path.includes("/") ? `/${path}` : `/library/${path}` };
}

/** A key may be a URL, whose scheme and API version do not narrow it. */
function scopeOf(key: string): Location {
  const [, host = "", path = ""] = /^(?:https?:\/\/)?(?:[^/?#]*@)?([^/?#]*)([^?#]*)/.exec(key) ?? [];
  return { host, path: path.replace(/^\/v[12]\//, "/").replace(/^\/$/, "") };
}

/** A `*` stands for any part of one label of the host. The port must be the same, and the path a prefix as text. */
function covers(scope: Location, repository: Location): boolean {
  const host = scope.host.split("*").map(RegExp.escape).join("[^.:]*");
  return (
    new RegExp(`^${host}$`).test(repository.host) &&
    !/:[^\]]*\*/.test(scope.host) &&
    repository.path.startsWith(scope.path)
  );
}
