/** Finds out which processes own which TCP connections, from /proc. Finds none on other systems. */
import { readlinkSync } from "node:fs";
import { readFile } from "node:fs/promises";
import type { Socket } from "node:net";
import { procEntries } from "./pid.ts";

/** A read takes milliseconds and grows with all the host's connections, those in TIME_WAIT included, so none blocks. */
const TABLES = ["net/tcp", "net/tcp6"];

/** Matches a row's remote port and inode, given patterns for its ports. The inode is 0 once the socket is closed. */
function rowPattern(localPort: string, remotePort: string): RegExp {
  return new RegExp(String.raw`:${localPort} \w+:(${remotePort})(?: +\S+){6} +(\d+)`, "g");
}

function readTable(table: string): Promise<string> {
  return readFile(`/proc/self/${table}`, "latin1").catch(() => "");
}

/** The ports to which these processes are connected. They must share this process's network namespace. */
export async function remotePortsOf(pids: readonly number[]): Promise<readonly number[]> {
  const files = new Set(filesOf(pids));
  const rows = (await Promise.all(TABLES.map(readTable))).join("");
  return [...rows.matchAll(rowPattern("\\w{4}", "\\w{4}"))]
    .filter(([, , inode]) => files.has(`socket:[${inode}]`))
    .map(([, port]) => Number(`0x${port}`));
}

/** What `otherEndOf` finds once the process at that end has closed its socket. */
export const CLOSED_END = "socket:[0]";

/** The other end of a connection within this host, as `filesOf` names it. Null if this system does not list it. */
export async function otherEndOf({ localPort = 0, remotePort = 0 }: Socket): Promise<string | null> {
  const hex = (port: number): string => port.toString(16).toUpperCase().padStart(4, "0");
  for (const table of TABLES) {
    const inode = rowPattern(hex(remotePort), hex(localPort)).exec(await readTable(table))?.[2];
    if (inode !== undefined) return `socket:[${inode}]`;
  }
  return null;
}

/** The open files and sockets of these processes. */
export function filesOf(pids: readonly number[]): readonly string[] {
  return pids.flatMap((pid) => procEntries(`${pid}/fd`).map((fd) => linkOf(`/proc/${pid}/fd/${fd}`)));
}

function linkOf(path: string): string {
  try {
    return readlinkSync(path);
  } catch {
    // The file has been closed meanwhile.
    return "";
  }
}
