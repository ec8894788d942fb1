/** Parses the authentication flags: the token provider, the bcrypt cost and client certificate authentication. */
import { parseDurationMs } from "../../base/duration.ts";
import { ConfigError } from "./flags.ts";
import type { Values } from "./values.ts";

export interface AuthConfig {
  /** The token provider. Null disables password logins, but client certificates may still authenticate. */
  readonly tokens: SimpleTokenConfig | JwtConfig | null;
  readonly bcryptCost: number;
  /** Whether a client certificate's common name is used as the user name (--client-cert-auth). */
  readonly usesClientCertAuth: boolean;
}

export interface SimpleTokenConfig {
  readonly kind: "simple";
  /** Token lifetime, counted from its last use. */
  readonly ttlMs: number;
}

export interface JwtConfig {
  readonly kind: "jwt";
  readonly method: (typeof METHODS)[number];
  /** Path of the signing key, or "" if none was given. */
  readonly privateKeyFile: string;
  readonly publicKeyFile: string;
  /** Token lifetime, counted from the login. */
  readonly ttlMs: number;
}

const FLAG = "auth-token";
/** The JWT signing algorithms (RFC 7518, section 3.1, and RFC 8037). */
const METHODS = [
  "HS256",
  "HS384",
  "HS512",
  "RS256",
  "RS384",
  "RS512",
  "PS256",
  "PS384",
  "PS512",
  "ES256",
  "ES384",
  "ES512",
  "EdDSA",
] as const;
const OPTIONS: readonly string[] = ["sign-method", "priv-key", "pub-key", "ttl"];
const COST = { min: 4, max: 31, default: 10 } as const;

export function authConfig(values: Values): AuthConfig {
  const cost = values.natural("bcrypt-cost", COST.default);
  return {
    tokens: tokens(values),
    // As in etcd, a cost out of range falls back to the default.
    bcryptCost: cost < COST.min || cost > COST.max ? COST.default : cost,
    usesClientCertAuth: values.bool("client-cert-auth", false),
  };
}

function tokens(values: Values): AuthConfig["tokens"] {
  const [kind, ...options] = values.text(FLAG, "simple").split(",");
  if (kind === "") return null;
  if (kind === "simple") return { kind, ttlMs: (values.natural("auth-token-ttl", 0) || 300) * 1000 };
  if (kind === "jwt") return jwt(options);
  throw new ConfigError(`--${FLAG}: "${kind}" must be one of simple, jwt`);
}

function jwt(texts: readonly string[]): JwtConfig {
  const options = new Map<string, string>();
  for (const text of texts) {
    const [name = "", value, more] = text.split("=");
    if (value === undefined || more !== undefined || options.has(name) || !OPTIONS.includes(name))
      throw new ConfigError(
        `--${FLAG}: invalid or repeated option "${text}": use NAME=VALUE with ${OPTIONS.join(", ")}`,
      );
    options.set(name, value);
  }
  const method = METHODS.find((each) => each === options.get("sign-method"));
  if (method === undefined) throw new ConfigError(`--${FLAG}: jwt requires sign-method, one of ${METHODS.join(", ")}`);
  const ttlMs = parseDurationMs(options.get("ttl") || "5m");
  if (ttlMs === null || ttlMs === 0)
    throw new ConfigError(`--${FLAG}: ttl "${options.get("ttl")}" must be a positive duration such as 5m`);
  return {
    kind: "jwt",
    method,
    privateKeyFile: options.get("priv-key") ?? "",
    publicKeyFile: options.get("pub-key") ?? "",
    ttlMs,
  };
}
