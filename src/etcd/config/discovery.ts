/** Where a founder learns who founds the cluster with it, when --initial-cluster does not say. */
import { ConfigError } from "./flags.ts";
import type { Values } from "./values.ts";

export type Discovery =
  /** By SRV records of `domain`; `suffix` is behind the services' usual names. */
  | { readonly kind: "dns"; readonly domain: string; readonly suffix: string }
  /** By keys in another etcd, which somebody has told how many there will be. */
  | {
      readonly kind: "etcd";
      readonly token: string;
      readonly endpoints: readonly string[];
      /** "": none. */
      readonly caFile: string;
      readonly certFile: string;
      readonly keyFile: string;
      readonly isUnchecked: boolean;
      /** Of endpoints that name none: https with any TLS setting. */
      readonly scheme: "http" | "https";
      readonly user: { readonly username: string; readonly password: string } | undefined;
    };

/** Null: the flags name the founders. */
export function discoveryOf(values: Values): Discovery | null {
  const [domain, suffix, token] = ["discovery-srv", "discovery-srv-name", "discovery-token"].map((flag) =>
    values.text(flag, ""),
  ) as [string, string, string];
  const endpoints = values.list("discovery-endpoints");
  const given = [values.text("initial-cluster", ""), domain, token + endpoints.join()].filter((text) => text !== "");
  if (given.length > 1)
    throw new ConfigError(
      "--initial-cluster, --discovery-srv and --discovery-endpoints exclude each other: choose one",
    );
  if (domain !== "") return { kind: "dns", domain, suffix: suffix === "" ? "" : `-${suffix}` };
  if (suffix !== "" && given.length === 0) throw new ConfigError("--discovery-srv-name needs --discovery-srv");
  if (token === "" && endpoints.length === 0) return null;
  if (token === "" || endpoints.length === 0)
    throw new ConfigError("--discovery-token and --discovery-endpoints go together");
  const [caFile, certFile, keyFile] = ["discovery-cacert", "discovery-cert", "discovery-key"].map((flag) =>
    values.text(flag, ""),
  ) as [string, string, string];
  const isUnchecked = values.bool("discovery-insecure-skip-tls-verify", false);
  if ((certFile === "") !== (keyFile === "")) throw new ConfigError("--discovery-cert and --discovery-key go together");
  const hasTls = caFile !== "" || certFile !== "" || isUnchecked || !values.bool("discovery-insecure-transport", true);
  const scheme = hasTls ? "https" : "http";
  return { kind: "etcd", token, endpoints, caFile, certFile, keyFile, isUnchecked, scheme, user: userOf(values) };
}

function userOf(values: Values): { readonly username: string; readonly password: string } | undefined {
  const [user, password] = [values.text("discovery-user", ""), values.text("discovery-password", "")];
  if (user === "") return undefined;
  if (password !== "") return { username: user, password };
  const colon = user.indexOf(":");
  if (colon === -1) throw new ConfigError("--discovery-user needs --discovery-password, or the form NAME:PASSWORD");
  return { username: user.slice(0, colon), password: user.slice(colon + 1) };
}
