/** Reads standard input, whole or by lines. */
import { isUtf8 } from "node:buffer";
import { CommandError, ExitCode } from "./errors.ts";

/** Far above any request that a server accepts, so that an endless value or line cannot fill the memory. */
const LENGTH_MAX = 128 * 1024 * 1024;
const NEWLINE = 10;

/** All of standard input as bytes. Rejects with CommandError beyond 128 MiB. */
export async function readAll(stdin: AsyncIterable<Uint8Array>): Promise<Uint8Array> {
  const chunks: Uint8Array[] = [];
  let length = 0;
  for await (const chunk of stdin) {
    chunks.push(chunk);
    length += chunk.length;
    checkLength(length, "standard input");
  }
  return new Uint8Array(Buffer.concat(chunks));
}

/** The first line without its line break, as soon as it is complete. */
export async function readLine(stdin: AsyncIterable<Uint8Array>): Promise<string> {
  const chunks: Uint8Array[] = [];
  let length = 0;
  for await (const chunk of stdin) {
    const end = chunk.indexOf(NEWLINE);
    chunks.push(end === -1 ? chunk : chunk.subarray(0, end));
    if (end !== -1) break;
    length += chunk.length;
    checkLength(length);
  }
  const line = Buffer.concat(chunks);
  if (!isUtf8(line)) throw notUtf8();
  return line.toString();
}

/** Reads standard input line by line. As in Go's etcdctl, reading past the end fails the command. */
export class Lines {
  readonly #lines: AsyncIterator<string>;
  readonly #endMessage: string;

  constructor(stdin: AsyncIterable<Uint8Array>, endMessage = "EOF") {
    this.#lines = splitLines(stdin);
    this.#endMessage = endMessage;
  }

  async next(): Promise<string> {
    const result = await this.#lines.next();
    if (result.done) throw new CommandError(ExitCode.INVALID_INPUT, this.#endMessage);
    return result.value;
  }
}

async function* splitLines(stdin: AsyncIterable<Uint8Array>): AsyncGenerator<string> {
  const decoder = new TextDecoder("utf-8", { fatal: true });
  const decode = (chunk: Uint8Array): string => {
    try {
      return decoder.decode(chunk, { stream: true });
    } catch {
      throw notUtf8();
    }
  };
  let rest = "";
  for await (const chunk of stdin) {
    const lines = decode(chunk).split("\n");
    lines[0] = rest + lines[0];
    rest = lines.pop() as string;
    yield* lines;
    checkLength(rest.length);
  }
}

function notUtf8(): CommandError {
  return new CommandError(ExitCode.INVALID_INPUT, "standard input is not UTF-8");
}

function checkLength(length: number, what = "a line of standard input"): void {
  if (length > LENGTH_MAX) throw new CommandError(ExitCode.INVALID_INPUT, `${what} is longer than 128 MiB`);
}
