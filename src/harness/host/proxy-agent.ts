/** Connects HTTP requests through a proxy. It loads large modules, so only lazily loaded code may import it. */
import { Agent as HttpAgent } from "node:http";
import { Agent as HttpsAgent } from "node:https";
import { HttpProxyAgent, HttpsProxyAgent } from "hpagent";
import { SocksProxyAgent } from "socks-proxy-agent";

interface AgentOptions {
  /** Whether the server speaks TLS. */
  readonly isSecure: boolean;
  /** How long an HTTP proxy may take to open its tunnel. */
  readonly timeoutMs: number;
  /** Ends the wait for that tunnel. */
  readonly signal?: AbortSignal;
}

/** An agent for the caller to destroy. Without a proxy, it connects directly. */
export function newAgent(proxy: URL | null, { isSecure, timeoutMs, signal }: AgentOptions): HttpAgent {
  if (proxy === null) return isSecure ? new HttpsAgent() : new HttpAgent();
  // Go lets a SOCKS5 proxy resolve the name, which this package calls socks5h.
  if (proxy.protocol.startsWith("socks")) return new SocksProxyAgent(proxy.href.replace(/^socks5:/, "socks5h:"));
  // hpagent passes these on to Node's request, although its types list only a few of them.
  const proxyRequestOptions: object = { signal };
  return new (isSecure ? HttpsProxyAgent : HttpProxyAgent)({ proxy, timeout: timeoutMs, proxyRequestOptions });
}
