/**
 * Reads the registry credentials that `docker login` stored. The engine has none of its own: its client sends them with
 * each pull.
 */
import { execFile } from "node:child_process";
import { type DockerConfig, readDockerConfig, type StoredCredentials } from "./config.ts";

/** The content of the X-Registry-Auth header. */
interface RegistryCredentials {
  readonly serveraddress: string;
  readonly username?: string;
  readonly password?: string;
  readonly identitytoken?: string;
  readonly registrytoken?: string;
}

/** The key under which Docker Hub's credentials are stored. */
const HUB = "https://index.docker.io/v1/";
const HELPER_TIMEOUT_MS = 30_000;
const HELPER_OUTPUT_MAX_BYTES = 256 * 1024;
/** The user name with which a helper marks its secret as an identity token. */
const TOKEN_USER = "<token>";

/**
 * Resolves with the credentials for the image's registry, or with null if none are stored. Rejects with an error that
 * names the unreadable file or the failed helper.
 */
export async function credentialsFor(
  reference: string,
  environment: NodeJS.ProcessEnv,
): Promise<RegistryCredentials | null> {
  const registry = registryOf(reference);
  const config = readDockerConfig(environment);
  const helper = config.credHelpers?.[registry] ?? config.credsStore ?? "";
  const found =
    helper === "" ? stored(registry, config) : await runHelper(`docker-credential-${helper}`, registry, environment);
  return found === null ? null : { ...found, serveraddress: registry };
}

/**
 * The first component of a reference is the registry if it looks like a host name. Otherwise the registry is Docker
 * Hub.
 */
export function registryOf(reference: string): string {
  const [first = "", ...rest] = reference.split("/");
  const isAddress = rest.length > 0 && (/[.:]/.test(first) || first === "localhost");
  return !isAddress || /^(index\.)?docker\.io$/.test(first) ? HUB : first;
}

type Found = Omit<RegistryCredentials, "serveraddress">;

function stored(registry: string, { auths = {} }: DockerConfig): Found | null {
  // Old Docker versions stored keys with a scheme and a path.
  const hostOf = (name: string): string => name.replace(/^https?:\/\//, "").replace(/\/.*/, "");
  const entry = auths[registry] ?? Object.entries(auths).find(([name]) => hostOf(name) === hostOf(registry))?.[1];
  return entry === undefined ? null : fromEntry(entry);
}

function fromEntry({ auth = "", username, password, identitytoken, registrytoken }: StoredCredentials): Found | null {
  if (registrytoken !== undefined) return { registrytoken };
  const [, user = username, secret = password] = /^([^:]*):(.*)$/s.exec(Buffer.from(auth, "base64").toString()) ?? [];
  if (identitytoken !== undefined) return { identitytoken, ...(user === undefined ? {} : { username: user }) };
  return user === undefined || secret === undefined ? null : { username: user, password: secret };
}

/** Runs a credential helper: the registry goes to its stdin, and JSON comes back on its stdout. */
async function runHelper(program: string, registry: string, environment: NodeJS.ProcessEnv): Promise<Found | null> {
  const output = await new Promise<string | null>((resolve, reject) => {
    const limits = { timeout: HELPER_TIMEOUT_MS, maxBuffer: HELPER_OUTPUT_MAX_BYTES };
    const child = execFile(program, ["get"], { env: environment, ...limits }, (error, stdout, stderr) => {
      if (error === null) resolve(stdout);
      else if (/credentials not found/.test(stdout)) resolve(null);
      else reject(new Error(`${program}: ${(stdout || stderr || error.message).trim().split("\n")[0]}`));
    });
    // A helper may exit without reading stdin. Its exit code decides.
    child.stdin?.on("error", () => undefined);
    child.stdin?.end(registry);
  });
  if (output === null) return null;
  const { Username: username, Secret: secret } = JSON.parse(output) as Readonly<Record<"Username" | "Secret", string>>;
  return username === TOKEN_USER ? { identitytoken: secret } : { username, password: secret };
}
