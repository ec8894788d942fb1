/** Runs one short command in an image, to find out what the image holds. */

import { withTimeout } from "../../../../base/with-timeout.ts";
import { engineErrorText, REQUEST_TIMEOUT_MS } from "../engine/engine.ts";
import { labelsOf, newOwner } from "../labels.ts";
import { readLines } from "../output.ts";
import { ImageError, type ImageOptions } from "./model.ts";

const OUTPUT_MAX_CHARACTERS = 64 * 1024;
/** What runc and crun say of a program that the image lacks. A missing loader is reported only after the start. */
const NO_SUCH_PROGRAM = /no such file or directory|executable file .*not found/i;

/**
 * Resolves with the command's output, or with null if the image lacks the program. `name` is for messages. Rejects with
 * `ImageError`, or with the signal's reason.
 */
export async function outputInImage(
  { id, name }: { readonly id: string; readonly name: string },
  command: readonly string[],
  options: ImageOptions,
): Promise<string | null> {
  const subject = `${command.join(" ")} in ${name}`;
  const abortSignal = withTimeout(options.signal, REQUEST_TIMEOUT_MS);
  const end = await runContainer(
    id,
    { Entrypoint: command.slice(0, 1), Cmd: command.slice(1) },
    { ...options, signal: abortSignal },
  ).catch((error: unknown) => {
    options.signal.throwIfAborted();
    if (abortSignal.aborted) throw new ImageError(`${subject} does not end within ${REQUEST_TIMEOUT_MS / 1000} s`);
    if (NO_SUCH_PROGRAM.test(engineErrorText(error))) return null;
    throw new ImageError(`cannot run ${subject}: ${engineErrorText(error)}`);
  });
  if (end === null) return null;
  if (end.exitCode === 0) return end.output;
  const [firstLine] = end.output.trim().split("\n");
  throw new ImageError(`${subject} exits with code ${end.exitCode}${firstLine ? `: ${firstLine}` : ""}`);
}

/** The output of the image's own program with these arguments, if it exits with an error code. Otherwise empty. */
export async function errorsOfEntryPoint(
  image: string,
  args: readonly string[],
  options: ImageOptions,
): Promise<string> {
  const signal = withTimeout(options.signal, REQUEST_TIMEOUT_MS);
  const end = await runContainer(image, { Cmd: [...args] }, { ...options, signal }).catch(() => null);
  return end === null || end.exitCode === 0 ? "" : end.output;
}

async function runContainer(
  image: string,
  command: { readonly Entrypoint?: string[]; readonly Cmd: string[] },
  { dockerode, signal: abortSignal }: ImageOptions,
): Promise<{ readonly exitCode: number; readonly output: string }> {
  const container = await dockerode.createContainer({
    Image: image,
    ...command,
    // If faultline is killed meanwhile, the next run removes the container by these labels.
    Labels: labelsOf(newOwner("image"), "command"),
    StopTimeout: 0,
    Healthcheck: { Test: ["NONE"] },
    HostConfig: { NetworkMode: "none" },
    abortSignal,
  });
  try {
    let output = "";
    const stream = await container.attach({ stream: true, stdout: true, stderr: true, abortSignal });
    const reading = readLines(stream, container.modem, (lines) => {
      if (output.length < OUTPUT_MAX_CHARACTERS) output += lines.toString();
    });
    await container.start({ abortSignal });
    const { StatusCode } = (await container.wait({ abortSignal })) as { readonly StatusCode: number };
    await reading;
    return { exitCode: StatusCode, output };
  } finally {
    const removal = { force: true, v: true, abortSignal: AbortSignal.timeout(REQUEST_TIMEOUT_MS) };
    await container.remove(removal).catch(() => undefined);
  }
}
