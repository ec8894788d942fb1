import { type IncomingMessage, request } from "node:http";
import { DockerConfigError } from "./config.ts";
import { type EnginePlace, enginePlaces } from "./context.ts";
import { addressOf, dialEngine } from "./dial.ts";

/** A busy engine takes its second, and one at the other end of the world, too. */
const ANSWER_LIMIT_MS = 5000;
/** A shell on the other machine and Docker's client there come first. */
const SSH_ANSWER_LIMIT_MS = 15_000;
const ANSWER_MAX_CHARACTERS = 256 * 1024;

export type EngineAnswer =
  | { readonly kind: "engine"; readonly place: EnginePlace; readonly version: string; readonly apiVersion: string }
  /** A reason for each host that was asked, or for what cannot be followed. */
  | { readonly kind: "none"; readonly reasons: readonly string[] };

/** Asks Docker's engine for its version, over its HTTP API, each host for at most 5 s (ssh: 15 s). The first that answers counts. */
export async function askEngine(environment: NodeJS.ProcessEnv): Promise<EngineAnswer> {
  let places: readonly EnginePlace[];
  try {
    places = enginePlaces(environment);
  } catch (error) {
    if (error instanceof DockerConfigError) return { kind: "none", reasons: [error.message] };
    throw error;
  }
  const reasons: string[] = [];
  for (const place of places) {
    const limitMs = place.host.startsWith("ssh:") ? SSH_ANSWER_LIMIT_MS : ANSWER_LIMIT_MS;
    const signal = AbortSignal.timeout(limitMs);
    try {
      return { kind: "engine", place, ...readVersion(await askVersion(place, signal)) };
    } catch (error) {
      const why = signal.aborted ? `does not answer within ${limitMs / 1000} s` : reason(error);
      reasons.push(`${place.host} (${place.setting}) ${why}`);
    }
  }
  return { kind: "none", reasons };
}

async function askVersion(place: EnginePlace, signal: AbortSignal): Promise<string> {
  // What cannot be dialled is said before the request owns the connection.
  addressOf(place);
  const incoming = await new Promise<IncomingMessage>((resolve, reject) => {
    const createConnection = (): ReturnType<typeof dialEngine> => dialEngine(place);
    const headers = { host: "docker", connection: "close" };
    const outgoing = request({ createConnection, path: "/version", headers, signal }, resolve);
    outgoing.on("error", reject);
    outgoing.end();
  });
  let text = "";
  incoming.setEncoding("utf8");
  for await (const part of incoming) {
    text += part as string;
    if (text.length > ANSWER_MAX_CHARACTERS) throw new Error("answers without end");
  }
  // To one who speaks to it without TLS an engine says so in words.
  if (incoming.statusCode !== 200)
    throw new Error(`answers with HTTP status ${incoming.statusCode}: ${text.trim().split("\n")[0]?.slice(0, 200)}`);
  return text;
}

function readVersion(text: string): { readonly version: string; readonly apiVersion: string } {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch {
    value = null;
  }
  const { Version: version, ApiVersion: apiVersion } = (value ?? {}) as Record<string, unknown>;
  if (typeof version !== "string" || typeof apiVersion !== "string")
    throw new Error("answers, but not as an engine does");
  return { version, apiVersion };
}

function reason(error: unknown): string {
  const { code, message } = error as NodeJS.ErrnoException;
  if (code === "ENOENT") return "does not exist";
  if (code === "EACCES") return "is not open to this user";
  if (code === "ECONNREFUSED") return "refuses connections";
  return code === undefined ? message : `cannot be asked: ${message}`;
}
