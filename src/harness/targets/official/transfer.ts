/** Reads one file of a release from its source, within limits on size and time. */
import { createReadStream, statSync } from "node:fs";
import { join } from "node:path";
import { addAbortSignal, type Readable } from "node:stream";
import { codeOf } from "../../host/connect.ts";
import { formatBytes } from "../../model/format.ts";
import { TransientError, withAttempts } from "../attempts.ts";
import { type ResolveContext, TargetError } from "../target.ts";
import { requestFile } from "./http.ts";
import { MIRROR_VARIABLE, type ReleaseSource } from "./mirror.ts";

/** How long a source may send nothing. */
export const IDLE_TIMEOUT_MS = 30_000;
/** The time for all attempts at one file. It is below the margin that a suite gives a run for finding its target. */
const TRANSFER_TIMEOUT_MS = 600_000;
const SLOWNESS_REMEDY = `check the network and HTTPS_PROXY, or set ${MIRROR_VARIABLE} to another source`;

interface Transfer {
  readonly source: ReleaseSource;
  /** The file's path below the source. */
  readonly path: string;
  readonly bytesMax: number;
  /** Precedes each attempt, and must discard the parts of an earlier one. */
  onStart(): void;
  /** Takes the next part. `totalBytes` is null if the source does not state it. Its errors are passed on. */
  onData(chunk: Buffer, receivedBytes: number, totalBytes: number | null): void;
}

interface OpenFile {
  readonly stream: Readable;
  readonly totalBytes: number | null;
}

/** Resolves with false if the source has no such file. Rejects with `TargetError`, or with the signal's reason. */
export async function transfer(wanted: Transfer, context: ResolveContext): Promise<boolean> {
  const { source, path } = wanted;
  const late = new AbortController();
  const problem = `${source.name} did not send ${path} in ${TRANSFER_TIMEOUT_MS / 60_000} min`;
  const deadline = setTimeout(() => late.abort(new TargetError(`${problem}: ${SLOWNESS_REMEDY}`)), TRANSFER_TIMEOUT_MS);
  const limited = { ...context, signal: AbortSignal.any([context.signal, late.signal]) };
  try {
    return await withAttempts(() => attempt(wanted, limited), limited);
  } finally {
    clearTimeout(deadline);
  }
}

async function attempt(wanted: Transfer, { environment, signal }: ResolveContext): Promise<boolean> {
  const { source, path, bytesMax } = wanted;
  wanted.onStart();
  const ending = new AbortController();
  const ends = AbortSignal.any([signal, ending.signal]);
  const stall = `${source.name} sent nothing for ${IDLE_TIMEOUT_MS / 1000} s`;
  const awaitData = (): NodeJS.Timeout =>
    setTimeout(() => ending.abort(new TransientError(stall, SLOWNESS_REMEDY)), IDLE_TIMEOUT_MS);
  let idle = awaitData();
  try {
    const file = await open(wanted, environment, ends);
    if (file === null) return false;
    let receivedBytes = 0;
    for await (const chunk of chunksOf(addAbortSignal(ends, file.stream), wanted)) {
      clearTimeout(idle);
      idle = awaitData();
      receivedBytes += chunk.length;
      if (Math.max(receivedBytes, file.totalBytes ?? 0) > bytesMax)
        throw new TargetError(
          `${path} of ${source.name} is larger than ${formatBytes(bytesMax)}, so it is not etcd's: set ${MIRROR_VARIABLE} to another source`,
        );
      wanted.onData(chunk, receivedBytes, file.totalBytes);
    }
    return true;
  } catch (error) {
    ends.throwIfAborted();
    throw error;
  } finally {
    clearTimeout(idle);
    ending.abort();
  }
}

async function open(wanted: Transfer, environment: NodeJS.ProcessEnv, signal: AbortSignal): Promise<OpenFile | null> {
  const { source, path } = wanted;
  if (source.kind === "server") {
    const response = await requestFile(source, path, { environment, signal });
    return response && { stream: response.body, totalBytes: Number(response.headers["content-length"]) || null };
  }
  const file = join(source.path, path);
  try {
    const stats = statSync(file, { throwIfNoEntry: false });
    return stats?.isFile() ? { stream: createReadStream(file), totalBytes: stats.size } : null;
  } catch (error) {
    throw readError(wanted, error);
  }
}

/** Tells the source's errors from those of the consumer, which writes to the cache. */
async function* chunksOf(stream: Readable, wanted: Transfer): AsyncGenerator<Buffer> {
  try {
    yield* stream;
  } catch (error) {
    throw readError(wanted, error);
  }
}

function readError({ source, path }: Transfer, error: unknown): TargetError {
  const problem = `reading ${path} of ${source.name} failed (${codeOf(error as Error) ?? (error as Error).message})`;
  if (source.kind === "server") return new TransientError(problem, "run the command again");
  return new TargetError(`${problem}: check the folder in ${MIRROR_VARIABLE}`);
}
