/** Finds out which processes own which TCP connections, from /proc. Finds none on other systems. */
import { readlinkSync } from "node:fs";
import { procEntries, procFile } from "./pid.ts";

interface TcpSocket {
  readonly localPort: number;
  readonly remotePort: number;
}

/** A row of /proc/net/tcp: the local port, the remote port and the inode. */
const ROW = /^ *\d+: \w+:(\w+) \w+:(\w+)(?: +\S+){6} +(\d+)/gm;

/** The TCP sockets of these processes, which must share this process's network namespace. */
export function socketsOf(pids: readonly number[]): readonly TcpSocket[] {
  const links = new Set(pids.flatMap((pid) => procEntries(`${pid}/fd`).map((fd) => linkOf(`/proc/${pid}/fd/${fd}`))));
  const table = procFile(process.pid, "net/tcp") + procFile(process.pid, "net/tcp6");
  return [...table.matchAll(ROW)]
    .filter(([, , , inode]) => links.has(`socket:[${inode}]`))
    .map(([, local, remote]) => ({ localPort: Number(`0x${local}`), remotePort: Number(`0x${remote}`) }));
}

function linkOf(path: string): string {
  try {
    return readlinkSync(path);
  } catch {
    // The file has been closed meanwhile.
    return "";
  }
}
