/** Selects the proxy in front of an API server, as kubectl does. */
import { parseProxy, proxySetting, proxyVariable } from "../../../host/proxy.ts";
import { PlanError } from "../../../plan/error.ts";
import type { ClusterConfig } from "./kubeconfig.ts";

/** The cluster's `proxy-url`, or else what the environment says. Null for a direct connection. Throws `PlanError`. */
export function proxyOf(cluster: ClusterConfig, environment: NodeJS.ProcessEnv): URL | null {
  const server = new URL(cluster.server);
  const text = String(cluster["proxy-url"] ?? proxySetting(server, environment));
  if (text === "") return null;
  const proxy = parseProxy(text);
  if (proxy !== null) return proxy;
  const setting = cluster["proxy-url"] ? "the kubeconfig's proxy-url" : proxyVariable(server);
  throw new PlanError(`${setting} is no http, https or socks5 URL`);
}
