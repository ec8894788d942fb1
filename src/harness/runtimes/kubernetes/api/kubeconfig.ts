/**
 * Reads one named context from kubeconfig files, by kubectl's rules. Unlike kubectl it has no fallback: neither the
 * current context, nor a pod's service account, nor localhost:8080.
 */

import { existsSync, readFileSync } from "node:fs";
import { homedir } from "node:os";
import { delimiter, dirname, join, resolve, sep } from "node:path";
import { parseAllDocuments, YAMLError } from "yaml";
import { readText, TextError } from "../../../../base/text.ts";
import { isSystemError } from "../../../model/exit.ts";
import { PlanError } from "../../../plan/error.ts";

const CONTEXTS_LISTED = 10;

/** The fields have the file's names. Paths are absolute. */
export interface ClusterConfig {
  readonly server: string;
  readonly "tls-server-name"?: string;
  readonly "insecure-skip-tls-verify"?: boolean;
  /** In base64, also if the kubeconfig names a file. */
  readonly "certificate-authority-data"?: string;
  readonly "proxy-url"?: string;
  readonly extensions?: readonly { readonly name: string; readonly extension: unknown }[];
}

export interface PluginConfig {
  readonly apiVersion?: string;
  readonly command: string;
  readonly args?: readonly string[];
  readonly env?: readonly { readonly name: string; readonly value: string }[];
  readonly installHint?: string;
  readonly provideClusterInfo?: boolean;
  readonly interactiveMode?: "Never" | "IfAvailable" | "Always";
}

export interface UserConfig {
  readonly "client-certificate"?: string;
  readonly "client-certificate-data"?: string;
  readonly "client-key"?: string;
  readonly "client-key-data"?: string;
  readonly token?: string;
  readonly tokenFile?: string;
  readonly username?: string;
  readonly password?: string;
  readonly as?: string;
  readonly "as-uid"?: string;
  readonly "as-groups"?: readonly string[];
  readonly "as-user-extra"?: Readonly<Record<string, readonly string[]>>;
  readonly "auth-provider"?: { readonly config?: Readonly<Record<string, string>> };
  readonly exec?: PluginConfig;
}

interface ContextConfig {
  readonly cluster: ClusterConfig;
  readonly user: UserConfig;
}

type Fields = Record<string, unknown>;

/** A cluster, user or context, with the folder of the file that defines it. */
interface Entry {
  readonly name: string;
  readonly fields: Fields;
  readonly folder: string;
}

/** `kubeconfig` overrides KUBECONFIG and ~/.kube/config. Throws `PlanError`. */
export function readContext(
  name: string,
  kubeconfig: string | undefined,
  environment: NodeJS.ProcessEnv,
): ContextConfig {
  const files = kubeconfigFiles(kubeconfig, environment);
  const documents = files.map((file) => ({ folder: dirname(resolve(file)), lists: readDocument(file) }));
  const entries = (kind: "cluster" | "user" | "context"): readonly Entry[] =>
    documents.flatMap(({ folder, lists }) =>
      [lists[`${kind}s`] ?? []].flat().map((item) => {
        const { name, [kind]: fields } = Object(item) as Fields;
        return { name: String(name), fields: Object(fields) as Fields, folder };
      }),
    );
  // The first file that defines a name decides.
  const find = (kind: "cluster" | "user" | "context", wanted: unknown): Entry | undefined =>
    entries(kind).find((entry) => entry.name === String(wanted));
  const context = find("context", name)?.fields;
  if (context === undefined) {
    const names = [...new Set(entries("context").map((entry) => entry.name))];
    const listed = `${names.slice(0, CONTEXTS_LISTED).join(", ")}${names.length > CONTEXTS_LISTED ? ", …" : ""}`;
    throw new PlanError(`there is no context "${name}" in ${files.join(", ")}; there are: ${listed || "none"}`);
  }
  const where = `the context "${name}" in ${files.join(", ")}`;
  const cluster = find("cluster", context["cluster"]);
  const server = String(cluster?.fields["server"]);
  if (cluster === undefined || !/^https?:\/\//.test(server) || !URL.canParse(server))
    throw new PlanError(`${where} has no cluster with a valid server URL`);
  const user = find("user", context["user"]);
  const problem = user && userProblem(user.fields);
  if (problem) throw new PlanError(`the user of ${where} ${problem}`);
  return { cluster: clusterOf(cluster), user: user === undefined ? {} : userOf(user) };
}

function kubeconfigFiles(named: string | undefined, environment: NodeJS.ProcessEnv): readonly string[] {
  const listed = named === undefined ? (environment["KUBECONFIG"] ?? "").split(delimiter).filter(Boolean) : [named];
  const wanted = listed.length > 0 ? listed : [join(environment["HOME"] ?? homedir(), ".kube", "config")];
  const found = wanted.filter((file) => existsSync(file));
  if (found.length === 0)
    throw new PlanError(`there is no kubeconfig at ${wanted.join(", ")}; name one with --kubeconfig`);
  return found;
}

function readDocument(file: string): Fields {
  // To Go, a field that is null or empty is not set.
  const withoutEmpty = (key: unknown, value: unknown): unknown =>
    value === null || (value === "" && key !== "value" && !/^\d+$/.test(String(key))) ? undefined : value;
  try {
    const [first] = parseAllDocuments(readText(readFileSync(file)), { merge: true, logLevel: "error" });
    if (first?.errors[0] !== undefined) throw first.errors[0];
    return Object(first?.toJS({ reviver: withoutEmpty })) as Fields;
  } catch (error) {
    // The parser's messages quote the file, which holds credentials.
    const line = error instanceof YAMLError ? ` at line ${error.linePos?.[0].line}` : "";
    const cause = isSystemError(error) || error instanceof TextError ? error.message : `invalid YAML${line}`;
    throw new PlanError(`cannot read the kubeconfig ${file}: ${cause}`);
  }
}

function clusterOf({ fields, folder }: Entry): ClusterConfig {
  const { "certificate-authority": file, ...cluster } = fields;
  try {
    if (file !== undefined)
      cluster["certificate-authority-data"] ??= readFileSync(resolve(folder, `${file}`), "base64");
  } catch (error) {
    throw new PlanError(`cannot read the kubeconfig's certificate-authority: ${(error as Error).message}`);
  }
  const isVerified = cluster["certificate-authority-data"] !== undefined && /^https:/i.test(`${fields["server"]}`);
  if (isVerified && fields["insecure-skip-tls-verify"] === true)
    throw new PlanError("the kubeconfig's cluster has both a certificate-authority and insecure-skip-tls-verify");
  return { ...cluster, server: String(fields["server"]).replace(/\/+$/, "") };
}

function userProblem(user: UserConfig): string | null {
  const { exec, as } = user;
  if (exec !== undefined && typeof exec.command !== "string") return "has a credential plugin without a command";
  if (![exec?.args, exec?.env, user["as-groups"]].every((list) => list === undefined || Array.isArray(list)))
    return "must have lists as args, env and as-groups";
  // Ignoring them would act with the real user's rights, which are usually wider.
  if (as === undefined && (user["as-uid"] ?? user["as-groups"]?.[0] ?? Object.keys(user["as-user-extra"] ?? {})[0]))
    return "impersonates a UID, groups or extra fields, but no user (as)";
  return null;
}

/** Paths are relative to the kubeconfig, and so is a plugin's command unless it is looked up on the PATH. */
function userOf({ fields, folder }: Entry): UserConfig {
  const user = { ...fields };
  for (const key of ["client-certificate", "client-key", "tokenFile"])
    if (user[key] !== undefined) user[key] = resolve(folder, String(user[key]));
  const { exec } = fields as UserConfig;
  if (exec?.command.includes(sep)) user["exec"] = { ...exec, command: resolve(folder, exec.command) };
  return user;
}
