/** `--open`: shows a command's page in the user's browser. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, writeSync } from "node:fs";
import { resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { onPath } from "../../harness/host/exec.ts";
import { type Option, toggle } from "./option.ts";
import { printable } from "./printable.ts";

/** An opener that fails does so at once. One that is still running after this long is the browser itself. */
const OPENER_WAIT_MS = 2000;

export const OPEN: Option<true | undefined> = toggle(
  "open the report or the dashboard in a browser when the command ends",
)
  .with({ heading: "Output:" })
  .notRepeated();

let outerDescriptor: number | null = null;

/**
 * Makes `openPage` write the page's path to `descriptor`, for the outer process to open. A browser that started in the
 * private network namespace would stay without a network.
 */
export function leaveOpeningTo(descriptor: number): void {
  outerDescriptor = descriptor;
}

/** A page that cannot be shown only gets a warning, because the command's result is complete without it. */
export async function openPage(page: string | undefined): Promise<void> {
  if (page === undefined || !existsSync(page)) {
    console.error("warning: this result has no page to open");
    return;
  }
  try {
    if (outerDescriptor === null) await launch(openerOf(process.platform, process.env), pathToFileURL(page).href);
    else writeSync(outerDescriptor, resolve(page));
  } catch (error) {
    const remedy = "set BROWSER to a program that shows it";
    console.error(printable(`warning: cannot open ${page}: ${(error as Error).message}; ${remedy}`));
  }
}

/** The program that shows a URL. */
export function openerOf(platform: NodeJS.Platform, environment: NodeJS.ProcessEnv): string {
  const { BROWSER: browser = "", WSL_DISTRO_NAME: wslDistribution } = environment;
  // The variable may also hold a list or a command template, which xdg-open interprets.
  if (browser !== "" && !/:|%s/.test(browser)) return browser;
  if (platform === "darwin") return "open";
  return wslDistribution !== undefined && onPath("wslview", environment) !== null ? "wslview" : "xdg-open";
}

/** A program's path may contain spaces, so its arguments begin at the first flag, as in "firefox --new-tab". */
function wordsOf(opener: string): readonly string[] {
  const flagsAt = opener.search(/\s+-/);
  if (flagsAt <= 0 || existsSync(opener)) return [opener];
  return [opener.slice(0, flagsAt), ...opener.slice(flagsAt).trim().split(/\s+/)];
}

async function launch(opener: string, url: string): Promise<void> {
  const [program = opener, ...flags] = wordsOf(opener);
  // The browser outlives the command, and must not hold its pipes open or get its signals.
  const child = spawn(program, [...flags, url], { detached: true, stdio: "ignore" });
  const waiting = AbortSignal.timeout(OPENER_WAIT_MS);
  try {
    const [code, signal] = await once(child, "exit", { signal: waiting });
    if (code !== 0) throw new Error(`${program} ended with ${signal ?? `exit code ${code}`}`);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") throw new Error(`${program} was not found`);
    if (!waiting.aborted) throw error;
    child.unref();
  }
}
