/** Runs a kubeconfig's credential plugin, by the protocol of client.authentication.k8s.io. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { isatty } from "node:tty";
import { shortened } from "./failures.ts";
import type { ClusterConfig, PluginConfig } from "./kubeconfig.ts";

/** A login may wait for the user, as with a device code. */
const LOGIN_TIMEOUT_MS = 15 * 60_000;
const OUTPUT_MAX_CHARACTERS = 2 ** 20;
const GROUP = "client.authentication.k8s.io";

/** The `status` of an ExecCredential. The certificate and the key are in PEM. */
export interface PluginResult {
  readonly token?: string;
  readonly clientCertificateData?: string;
  readonly clientKeyData?: string;
  readonly expirationTimestamp?: string;
}

/**
 * The plugin's prompts go to standard error, and it may read the terminal. `signal` kills it. Rejects with an error
 * that names the cause, and never quotes the plugin's output, which may hold a secret.
 */
export async function runPlugin(
  plugin: PluginConfig,
  cluster: ClusterConfig,
  environment: NodeJS.ProcessEnv,
  signal: AbortSignal,
): Promise<PluginResult> {
  const { command, args = [], apiVersion = `${GROUP}/v1beta1`, interactiveMode, installHint } = plugin;
  const interactive = interactiveMode !== "Never" && isatty(0);
  if (interactiveMode === "Always" && !interactive)
    throw new Error(`${command} needs a terminal (interactiveMode: Always), but standard input is none`);
  const spec = { interactive, ...(plugin.provideClusterInfo === true && { cluster: clusterInfo(cluster) }) };
  const env = {
    ...environment,
    ...Object.fromEntries((plugin.env ?? []).map(({ name, value }) => [name, value])),
    KUBERNETES_EXEC_INFO: JSON.stringify({ kind: "ExecCredential", apiVersion, spec }),
  };
  const timeout = AbortSignal.timeout(LOGIN_TIMEOUT_MS);
  const until = AbortSignal.any([signal, timeout]);
  const child = spawn(command, args.map(String), {
    env,
    stdio: interactive ? ["inherit", "pipe", "inherit"] : ["ignore", "pipe", "pipe"],
    signal: until,
  });
  let [output, errors] = ["", ""];
  child.stdout?.on("data", (chunk: Buffer) => {
    if (output.length < OUTPUT_MAX_CHARACTERS) output += chunk.toString();
  });
  child.stderr?.on("data", (chunk: Buffer) => {
    process.stderr.write(chunk);
    errors = (errors + chunk.toString()).slice(-OUTPUT_MAX_CHARACTERS);
  });
  try {
    // Not "close": a browser that the plugin has opened may keep its standard error.
    const closed = child.stdout && once(child.stdout, "close", { signal: until });
    const [[code, killedBy]] = await Promise.all([once(child, "exit"), closed]);
    if (code === 0) return parseCredential(command, output);
    await new Promise(setImmediate);
    const cause = shortened(errors.trim().split("\n").at(-1) ?? "");
    throw new Error(`${command} ended with ${killedBy ?? `exit code ${code}`}${cause && `: ${cause}`}`);
  } catch (error) {
    if (timeout.aborted) throw new Error(`${command} did not finish within ${LOGIN_TIMEOUT_MS / 60_000} minutes`);
    if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw error;
    throw new Error(`the credential plugin ${command} is not installed${installHint ? `: ${installHint}` : ""}`);
  } finally {
    for (const stream of [child.stdout, child.stderr]) stream?.destroy();
  }
}

function clusterInfo({ extensions, ...cluster }: ClusterConfig): object {
  return { ...cluster, config: extensions?.find(({ name }) => name === `${GROUP}/exec`)?.extension };
}

export function parseCredential(command: string, output: string): PluginResult {
  try {
    const { status } = JSON.parse(output) as { readonly status: PluginResult };
    if (status.token || (status.clientCertificateData && status.clientKeyData)) return status;
  } catch {
    // Reported below.
  }
  throw new Error(`${command} printed no ExecCredential with a token, or with a certificate and its key`);
}
