/** Sends a datagram to a Unix socket through libc, because Node has no Unix datagram sockets. */
import { constants } from "node:os";
import { assert } from "../../base/assert.ts";

/** Linux's socket constants, which are the same on every architecture that Node supports. */
const AF_UNIX = 1;
const SOCK_DGRAM = 2;
const SOCK_CLOEXEC = 0o2000000;
/** Size of `sun_path` in `sockaddr_un`. */
const PATH_MAX_BYTES = 108;

/**
 * `path` has the syntax of `NOTIFY_SOCKET`: a file, or "@" and an abstract name (see unix(7)). Blocks while the
 * receiver's queue is full. Rejects if koffi is not installed, or with the errno name.
 */
export async function sendUnixDatagram(path: string, text: string): Promise<void> {
  assert(process.platform === "linux", "Unix datagrams are implemented for Linux only");
  const { default: koffi } = await import("koffi");
  const libc = koffi.load(null);
  const socket = libc.func("int socket(int domain, int type, int protocol)");
  const sendTo = libc.func("long sendto(int fd, void *bytes, size_t length, int flags, void *address, uint32_t size)");
  const close = libc.func("int close(int fd)");
  const failIf = (failed: boolean): void => {
    if (!failed) return;
    const code = Object.entries(constants.errno).find(([, number]) => number === koffi.errno())?.[0];
    throw new Error(`${path}: ${code ?? koffi.errno()}`);
  };
  const address = addressOf(path);
  const bytes = Buffer.from(text);
  const descriptor = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0) as number;
  failIf(descriptor < 0);
  try {
    failIf(sendTo(descriptor, bytes, bytes.length, 0, address, address.length) !== bytes.length);
  } finally {
    close(descriptor);
  }
}

function addressOf(path: string): Buffer {
  const name = Buffer.from(path.replace(/^@/, "\0"));
  if (name.length >= PATH_MAX_BYTES) throw new Error(`${path}: path too long for a Unix socket`);
  // `sun_family` is in host byte order.
  return Buffer.concat([new Uint8Array(new Uint16Array([AF_UNIX]).buffer), name]);
}
