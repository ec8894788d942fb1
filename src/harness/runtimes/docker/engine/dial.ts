/** Opens connections to an engine's HTTP API over a Unix socket, TCP, TLS or ssh. */
import { spawn } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { Duplex } from "node:stream";
import { connect as connectTls } from "node:tls";
import { trustOnly } from "../../../../env/node/pem.ts";
import type { EngineEndpoint, Tls } from "./context.ts";

const SYSTEM_SOCKET = "/var/run/docker.sock";
const PLAIN_PORT = 2375;
const TLS_PORT = 2376;
const SSH_CONNECT_SECONDS = 10;
/** How much of ssh's stderr is kept for the error message. */
const STDERR_MAX_CHARACTERS = 1000;

type EngineAddress =
  | { readonly kind: "socket"; readonly path: string }
  | { readonly kind: "tcp"; readonly host: string; readonly port: number; readonly tls: Tls }
  | {
      readonly kind: "ssh";
      readonly host: string;
      readonly port: string;
      readonly user: string;
      readonly path: string;
    };

/**
 * Parses a host as the Docker CLI does: the port, the scheme and the socket path are optional. Throws if it is invalid.
 */
export function addressOf({ host, tls }: EngineEndpoint): EngineAddress {
  if (host.startsWith("unix://")) return { kind: "socket", path: host.slice("unix://".length) || SYSTEM_SOCKET };
  const [, scheme, rest = ""] = /^(?:([a-z]+):\/\/)?(.*)$/s.exec(host) ?? [];
  // Use a scheme that `URL` does not know, because it drops the default ports of those that it does.
  const text = `engine://${/^(:|$)/.test(rest) ? "localhost" : ""}${rest}`;
  if (!/^(tcp|https?|ssh)$/.test(scheme ?? "tcp"))
    throw new Error("has an unsupported scheme: expected unix://, tcp://, http://, https:// or ssh://");
  if (!URL.canParse(text)) throw new Error("is not an address");
  const url = new URL(text);
  const name = url.hostname.replace(/^\[(.*)\]$/, "$1");
  const path = url.pathname === "/" ? "" : url.pathname;
  if (scheme === "ssh")
    return { kind: "ssh", host: name, port: url.port, user: decodeURIComponent(url.username), path };
  if (path !== "") throw new Error("has a path, which is not supported");
  const secured = scheme === "http" ? "none" : scheme === "https" && tls === "none" ? "verified" : tls;
  const port = url.port === "" ? (secured === "none" ? PLAIN_PORT : TLS_PORT) : Number(url.port);
  return { kind: "tcp", host: name, port, tls: secured };
}

/** Opens a new connection. Connection errors are emitted on the stream. Throws as `addressOf` does. */
export function dialEngine(endpoint: EngineEndpoint): Duplex {
  const address = addressOf(endpoint);
  if (address.kind === "socket") return connect({ path: address.path });
  if (address.kind === "ssh") return dialSsh(address);
  const { host, port, tls } = address;
  if (tls === "none") return connect({ host, port, noDelay: true });
  const read = (name: string): Buffer | undefined => {
    const path = join(endpoint.certificates, name);
    return existsSync(path) ? readFileSync(path) : undefined;
  };
  const ca = tls === "verified" ? read("ca.pem") : undefined;
  const files = { ...(ca !== undefined && trustOnly(ca.toString())), cert: read("cert.pem"), key: read("key.pem") };
  return connectTls({ host, port, ...files, rejectUnauthorized: tls === "verified" });
}

/**
 * Runs `docker system dial-stdio` on the remote host, as the Docker CLI does. BatchMode keeps ssh from prompting during
 * a run.
 */
function dialSsh({ host, port, user, path }: EngineAddress & { readonly kind: "ssh" }): Duplex {
  const options = ["-T", "-o", "BatchMode=yes", "-o", `ConnectTimeout=${SSH_CONNECT_SECONDS}`];
  if (user !== "") options.push("-l", user);
  if (port !== "") options.push("-p", port);
  const engine = path === "" ? [] : ["--host", `unix://${path}`];
  const child = spawn("ssh", [...options, "--", host, "docker", ...engine, "system", "dial-stdio"]);
  const stream = new Duplex({
    read: () => child.stdout.resume(),
    // A failed write is reported through ssh's exit and stderr.
    write: (bytes, _, done) => child.stdin.write(bytes, (error) => (error ? undefined : done())),
    final: (done) => child.stdin.end(done),
  });
  child.stdin.on("error", () => undefined);
  child.stdout.on("data", (bytes: Buffer) => {
    if (!stream.push(bytes)) child.stdout.pause();
  });
  let stderr = "";
  child.stderr.on("data", (text: Buffer) => {
    stderr = (stderr + text.toString()).slice(-STDERR_MAX_CHARACTERS);
  });
  child.once("error", (error: NodeJS.ErrnoException) =>
    stream.destroy(error.code === "ENOENT" ? new Error("needs ssh, which is not on the PATH") : error),
  );
  child.once("close", (code) => {
    if (code === 0) stream.push(null);
    else stream.destroy(new Error(stderr.trim().split("\n").at(-1) || `ssh exited with code ${code}`));
  });
  stream.once("close", () => child.kill());
  return stream;
}
