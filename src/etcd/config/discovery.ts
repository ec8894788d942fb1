/** Parses the discovery flags, an alternative to listing the initial members in --initial-cluster. */
import { ConfigError } from "./flags.ts";
import type { Values } from "./values.ts";

export type Discovery =
  /** Discovery by the SRV records of `domain`. `suffix` is appended to the standard service names. */
  | { readonly kind: "dns"; readonly domain: string; readonly suffix: string }
  /** Discovery through keys in another etcd, in which the operator has stored the cluster size. */
  | {
      readonly kind: "etcd";
      readonly token: string;
      readonly endpoints: readonly string[];
      /** Path of the CA bundle, or "" if none was given. The same applies to the certificate and key. */
      readonly caFile: string;
      readonly certFile: string;
      readonly keyFile: string;
      readonly skipsVerification: boolean;
      /** Scheme for endpoints without one: https if any TLS flag is set. */
      readonly scheme: "http" | "https";
      readonly user: { readonly username: string; readonly password: string } | undefined;
    };

/** Returns null if no discovery flag is set. Throws `ConfigError`. */
export function discoveryOf(values: Values): Discovery | null {
  const [domain, suffix, token] = ["discovery-srv", "discovery-srv-name", "discovery-token"].map((flag) =>
    values.text(flag, ""),
  ) as [string, string, string];
  const endpoints = values.list("discovery-endpoints");
  const given = [values.text("initial-cluster", ""), domain, token + endpoints.join()].filter((text) => text !== "");
  if (given.length > 1)
    throw new ConfigError("--initial-cluster, --discovery-srv and --discovery-endpoints are mutually exclusive");
  if (domain !== "") return { kind: "dns", domain, suffix: suffix === "" ? "" : `-${suffix}` };
  if (suffix !== "" && given.length === 0) throw new ConfigError("--discovery-srv-name requires --discovery-srv");
  if (token === "" && endpoints.length === 0) return null;
  if (token === "" || endpoints.length === 0)
    throw new ConfigError("--discovery-token and --discovery-endpoints must be set together");
  const [caFile, certFile, keyFile] = ["discovery-cacert", "discovery-cert", "discovery-key"].map((flag) =>
    values.text(flag, ""),
  ) as [string, string, string];
  const skipsVerification = values.bool("discovery-insecure-skip-tls-verify", false);
  if ((certFile === "") !== (keyFile === ""))
    throw new ConfigError("--discovery-cert and --discovery-key must be set together");
  const hasTls =
    caFile !== "" || certFile !== "" || skipsVerification || !values.bool("discovery-insecure-transport", true);
  const scheme = hasTls ? "https" : "http";
  return { kind: "etcd", token, endpoints, caFile, certFile, keyFile, skipsVerification, scheme, user: userOf(values) };
}

function userOf(values: Values): { readonly username: string; readonly password: string } | undefined {
  const [user, password] = [values.text("discovery-user", ""), values.text("discovery-password", "")];
  if (user === "") return undefined;
  if (password !== "") return { username: user, password };
  const colon = user.indexOf(":");
  if (colon === -1) throw new ConfigError("--discovery-user requires --discovery-password, or the form NAME:PASSWORD");
  return { username: user.slice(0, colon), password: user.slice(colon + 1) };
}
