/** `--open`: shows a command's page in the user's browser. */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, writeSync } from "node:fs";
import { basename, resolve } from "node:path";
import { pathToFileURL } from "node:url";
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
    if (outerDescriptor === null) await awaitStart(await launch(resolve(page)));
    else writeSync(outerDescriptor, resolve(page));
  } catch (error) {
    const remedy = "set BROWSER to a program that shows it";
    const { code, path, message } = error as NodeJS.ErrnoException;
    const cause = code === "ENOENT" ? `${path} was not found` : message;
    console.error(printable(`warning: cannot open ${page}: ${cause}; ${remedy}`));
  }
}

async function launch(page: string): Promise<ChildProcess> {
  const browser = process.env["BROWSER"] ?? "";
  const url = pathToFileURL(page).href;
  // On WSL, the package translates a path for Windows, but not a URL.
  if (browser === "") return await (await import("open")).default(page);
  // The package's xdg-open interprets a list or a command template, in which a path could have no spaces.
  if (/:|%s/.test(browser)) return await (await import("open")).default(url);
  // On macOS, the package's `app` names an application, and cannot be a script. A program's path may contain spaces,
  // so its arguments begin at the first flag, as in "firefox --new-tab".
  const [, program = browser, flags = ""] = (!existsSync(browser) && /^(.+?)\s+(-.*)$/.exec(browser)) || [];
  // The browser outlives the command, and must not hold its pipes open or get its signals.
  const args = [...(flags.match(/\S+/g) ?? []), url];
  const child = spawn(program, args, { detached: true, stdio: "ignore" });
  await once(child, "spawn");
  return child;
}

async function awaitStart(opener: ChildProcess): Promise<void> {
  opener.ref();
  if ((opener.exitCode ?? opener.signalCode) === null)
    await once(opener, "exit", { signal: AbortSignal.timeout(OPENER_WAIT_MS) }).catch(() => opener.unref());
  const { exitCode, signalCode, spawnfile } = opener;
  if (exitCode || signalCode)
    throw new Error(`${basename(spawnfile)} ended with ${signalCode ?? `exit code ${exitCode}`}`);
}
