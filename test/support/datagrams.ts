/** Receives a datagram on a Unix socket through a Python child process, because Node has no Unix datagram sockets. */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { isInstalled } from "./etcd-server.ts";
import type { Owner } from "./owner.ts";
import { killOnExit } from "./resources.ts";

const RECEIVER = `
import os, socket, sys
path = sys.argv[1]
receiver = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
receiver.bind("\\0" + path[1:] if path.startswith("@") else path)
os.write(1, b"bound")
os.write(1, receiver.recv(4096))
`;

/** The skip reason for tests that need a Unix datagram socket, or false if they can run. */
export const WITHOUT_DATAGRAMS: string | false =
  process.platform === "linux" && isInstalled("python3") ? false : "needs Linux and python3";

/** Resolves once the socket is bound. `received` resolves to the text of the first datagram. */
export async function receiveDatagram(owner: Owner, path: string): Promise<{ readonly received: Promise<string> }> {
  const child: ChildProcess = spawn("python3", ["-c", RECEIVER, path], { stdio: ["ignore", "pipe", "inherit"] });
  killOnExit(child);
  owner.after(async () => {
    child.kill("SIGKILL");
  });
  const output = child.stdout as NonNullable<ChildProcess["stdout"]>;
  output.setEncoding("utf8");
  await once(output, "data");
  return { received: once(output, "data").then(([text]) => text as string) };
}
