/** Requests a file from a server of releases, through the user's proxy and across redirects. */
import type { Dispatcher } from "undici";
import { asConnector, codeOf, connectTo, TunnelError } from "../../host/connect.ts";
import { parseProxy, proxySetting, proxyVariable } from "../../host/proxy.ts";
import { isTransientStatus, TransientError } from "../attempts.ts";
import { TargetError } from "../target.ts";
import { hasStrayCredentials, isSafeTransport, MIRROR_VARIABLE, type ReleaseServer } from "./mirror.ts";

const REDIRECTS_MAX = 10;
const TOO_MANY_REDIRECTS = `redirects more than ${REDIRECTS_MAX} times, or in a loop`;
const UNSAFE_REDIRECT = "redirects to an address without HTTPS";
/** The codes with which undici refuses a loop, another scheme than HTTP's, and an address that is no URL. */
const BAD_REDIRECT_CODES = ["UND_ERR_INVALID_ARG", "ERR_INVALID_URL"];
const DENIED_STATUSES = [401, 403];
/** Matches Node's codes for a certificate whose issuer it does not trust. */
const UNTRUSTED_ISSUER = /SELF_SIGNED|UNABLE_TO_(GET_ISSUER|VERIFY)/;
/** Node's codes for a connection that may work a moment later. A name that does not exist is not among them. */
const TRANSIENT_CODES = /^E(CONN(RESET|REFUSED|ABORTED)|PIPE|TIMEDOUT|(HOST|NET)UNREACH|AI_AGAIN)$/;
const PROXY_LOGIN_STATUS = 407;

interface RequestContext {
  readonly environment: NodeJS.ProcessEnv;
  /** Ends the request and its response. The caller must abort it in the end, which closes the connections. */
  readonly signal: AbortSignal;
}

/**
 * Resolves with null if the server has no such file. Rejects with `TargetError`, which may be a `TransientError`, or
 * with the signal's reason.
 */
export async function requestFile(
  server: ReleaseServer,
  path: string,
  context: RequestContext,
): Promise<Dispatcher.ResponseData | null> {
  const { Agent, interceptors, request } = await import("undici");
  const { environment, signal } = context;
  signal.throwIfAborted();
  const first = new URL(`${path}${server.url.search}`, server.url);
  let current = first;
  const unusable = (problem: string): TargetError =>
    new TargetError(`${current.origin} ${problem}: set ${MIRROR_VARIABLE} to another source`);
  // undici itself would follow a redirect from HTTPS to HTTP.
  const guard: Dispatcher.DispatcherComposeInterceptor = (dispatch) => (options, handler) => {
    const next = new URL(options.origin as string);
    if (next.origin !== first.origin && !isSafeTransport(next)) throw unusable(UNSAFE_REDIRECT);
    current = next;
    return dispatch(options, handler);
  };
  const connect = asConnector(async (url) => await connectTo(url, { proxy: proxyFor(url, environment), signal }));
  // The caller has its own limits on time.
  const agent = new Agent({ connect, headersTimeout: 0, bodyTimeout: 0 });
  signal.addEventListener("abort", () => void agent.destroy());
  const response = await request(first, {
    // undici drops the authorization at a redirect to another origin, and ignores credentials in a redirect's address.
    dispatcher: agent.compose(guard, interceptors.redirect({ maxRedirections: REDIRECTS_MAX })),
    headers: { "user-agent": "faultline", authorization: server.authorization },
    signal,
  }).catch((error: NodeJS.ErrnoException) => {
    signal.throwIfAborted();
    if (error instanceof TargetError) throw error;
    if (!BAD_REDIRECT_CODES.includes(error.code ?? ""))
      throw unreachable(current, proxyFor(current, environment), error);
    throw unusable(/loop/.test(error.message) ? TOO_MANY_REDIRECTS : UNSAFE_REDIRECT);
  });
  const { statusCode, headers } = response;
  if (statusCode === 200) return response;
  if (statusCode === 404) return null;
  if (statusCode < 400 && headers["location"] !== undefined) throw unusable(TOO_MANY_REDIRECTS);
  const isDenied = server.origin === "mirror" && DENIED_STATUSES.includes(statusCode);
  const remedy = isDenied ? `check the user and the password in ${MIRROR_VARIABLE}` : "try again later";
  const problem = `${current.origin} responded with status ${statusCode} for ${path}`;
  if (isTransientStatus(statusCode)) throw new TransientError(problem, remedy, headers["retry-after"]?.toString());
  throw new TargetError(`${problem}: ${remedy}`);
}

function proxyFor(url: URL, environment: NodeJS.ProcessEnv): URL | null {
  const setting = proxySetting(url, environment);
  if (setting === "") return null;
  const proxy = parseProxy(setting);
  if (proxy !== null && !hasStrayCredentials(proxy) && isDecodable(`${proxy.username}:${proxy.password}`)) return proxy;
  throw new TargetError(
    `${proxyVariable(url)} is no http, https or socks5 URL: percent-encode any special characters in its password`,
  );
}

function isDecodable(text: string): boolean {
  try {
    decodeURIComponent(text);
    return true;
  } catch {
    return false;
  }
}

export function unreachable(url: URL, proxy: URL | null, error: NodeJS.ErrnoException): TargetError {
  const code = codeOf(error) ?? "";
  const through = proxy === null ? "" : ` through the proxy ${proxy.host}`;
  const problem = `cannot reach ${url.origin}${through} (${code || error.message.split("\n", 1)[0]})`;
  if (UNTRUSTED_ISSUER.test(code))
    return new TargetError(`${problem}: name the CA bundle of your network in NODE_EXTRA_CA_CERTS`);
  const refusal = error instanceof TunnelError ? error : null;
  if (refusal?.status === PROXY_LOGIN_STATUS)
    return new TargetError(`${problem}: check the user and the password in ${proxyVariable(url)}`);
  const remedy = `check the network and HTTPS_PROXY, or set ${MIRROR_VARIABLE} to a source that you can reach`;
  const isTransient = refusal === null ? TRANSIENT_CODES.test(code) : isTransientStatus(refusal.status);
  return isTransient
    ? new TransientError(problem, remedy, refusal?.retryAfter)
    : new TargetError(`${problem}: ${remedy}`);
}
