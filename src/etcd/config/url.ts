/** Parses the URLs in etcd's flags: http, https, unix and unixs. */
import { parseUnixUrl } from "../../base/unix-url.ts";
import { ConfigError } from "./flags.ts";

/** A URL such as `http://127.0.0.1:2380`. `text` is kept verbatim, because member ids are hashes of it. */
export interface Url {
  readonly text: string;
  /** The host name or IP address. For a Unix socket, its path (and `port` is 0). */
  readonly host: string;
  readonly port: number;
  readonly path?: string;
  /** True for https and unixs, which use TLS. */
  readonly secure: boolean;
}

const URL_SHAPE = /^([a-z]+):\/\/(\[[0-9A-Fa-f:.%a-z]+\]|[^\s/?#:[\]@]+):([0-9]{1,5})$/;

/** Parses a comma-separated list of at least one URL. Throws `ConfigError`. */
export function parseUrls(flag: string, text: string): readonly Url[] {
  return text.split(",").map((part) => parseUrl(flag, part.trim()));
}

export function parseUrl(flag: string, text: string): Url {
  const unix = parseUnixUrl(text);
  if (unix !== null) return { text, host: unix.path, port: 0, ...unix };
  const match = URL_SHAPE.exec(text);
  if (match === null) throw new ConfigError(`--${flag}: "${text}" is not of the form http://HOST:PORT`);
  const [, scheme, host, digits] = match as unknown as [string, string, string, string];
  if (scheme !== "http" && scheme !== "https")
    throw new ConfigError(`--${flag}: "${text}" has the scheme ${scheme}: use http, https, unix or unixs`);
  const port = Number(digits);
  if (port > 65535) throw new ConfigError(`--${flag}: "${text}" has an invalid port: must be 0 to 65535`);
  return { text, host: host.replace(/^\[|\]$/g, ""), port, secure: scheme === "https" };
}

const IPV4 = /^\d{1,3}(\.\d{1,3}){3}$/;

/**
 * Parses URLs to listen on. As in etcd, the host must be an IP address or localhost, since a name may resolve to
 * another machine.
 */
export function parseListenUrls(flag: string, text: string): readonly Url[] {
  return parseUrls(flag, text).map((url) => {
    if (url.path === undefined && url.host !== "localhost" && !url.host.includes(":") && !IPV4.test(url.host))
      throw new ConfigError(`--${flag}: "${url.text}" must name an IP address or localhost to listen on`);
    return url;
  });
}
