/** A minimal driver for headless Chromium, for tests of the HTML reports. */
import { type ChildProcess, spawn } from "node:child_process";
import { existsSync, rmSync } from "node:fs";
import type { Readable, Writable } from "node:stream";
import { temporaryFolder } from "./resources.ts";

/** Returns the path of the Chromium binary, or null if none is installed. */
export function chromiumPath(): string | null {
  return ["/usr/bin/chromium", "/usr/bin/chromium-browser"].find((path) => existsSync(path)) ?? null;
}

interface Reply {
  readonly id?: number;
  readonly method?: string;
  readonly params?: Record<string, unknown>;
  readonly result?: Record<string, unknown>;
  readonly error?: { readonly message: string };
  readonly sessionId?: string;
}

export interface Screen {
  readonly width: number;
  readonly height: number;
  readonly dark: boolean;
  /** Whether the page's own scripts run. Default: true. */
  readonly scripts?: boolean;
}

/**
 * One page in headless Chromium, driven over the DevTools protocol's pipe. `close` kills the browser and removes its
 * profile.
 */
export class Page {
  /** Console errors and warnings, uncaught exceptions, and attempts to load anything from the network. */
  readonly errors: string[] = [];
  readonly #browser: ChildProcess;
  readonly #profile: string;
  readonly #input: Writable;
  readonly #output: Readable;
  readonly #waiting = new Map<number, (reply: Reply) => void>();
  #received = "";
  #lastId = 0;
  #session: string | null = null;
  #onNavigated = (): void => {};

  constructor(path: string) {
    this.#profile = temporaryFolder();
    const flags = [
      "--headless",
      "--no-sandbox",
      "--disable-gpu",
      "--disable-quic",
      "--no-first-run",
      "--disable-background-networking",
      "--disable-component-update",
      "--disable-sync",
      "--remote-debugging-pipe",
      `--user-data-dir=${this.#profile}`,
      "about:blank",
    ];
    this.#browser = spawn(path, flags, { stdio: ["ignore", "ignore", "ignore", "pipe", "pipe"], detached: true });
    this.#input = this.#browser.stdio[3] as Writable;
    this.#output = this.#browser.stdio[4] as Readable;
    this.#output.setEncoding("utf8");
    this.#output.on("data", (text: string) => this.#read(text));
  }

  /** Opens a URL and waits until it has loaded. A page can open several in turn. */
  async open(url: string, { width, height, dark, scripts = true }: Screen): Promise<void> {
    if (this.#session === null) await this.#attach();
    await this.#call("Emulation.setDeviceMetricsOverride", { width, height, deviceScaleFactor: 1, mobile: false });
    await this.#call("Emulation.setEmulatedMedia", {
      features: [{ name: "prefers-color-scheme", value: dark ? "dark" : "light" }],
    });
    await this.#call("Emulation.setScriptExecutionDisabled", { value: !scripts });
    await this.evaluate("window.isPrevious = true");
    await this.#call("Page.navigate", { url });
    await this.until("document.readyState === 'complete' && !window.isPrevious");
  }

  /**
   * Runs an action that leads to another document, and waits until that has replaced the present one. `until` cannot
   * wait for this, because Chromium fails an evaluation that is under way when the document changes.
   */
  async leaveBy(action: () => Promise<void>): Promise<void> {
    const navigated = new Promise<void>((resolve) => {
      this.#onNavigated = resolve;
    });
    await action();
    await navigated;
  }

  /** Presses the browser's Back. */
  async back(): Promise<void> {
    const history = await this.#call("Page.getNavigationHistory");
    const { entries, currentIndex } = history as { entries: { id: number }[]; currentIndex: number };
    await this.#call("Page.navigateToHistoryEntry", { entryId: entries[currentIndex - 1]?.id });
  }

  async #attach(): Promise<void> {
    const { targetInfos } = (await this.#call("Target.getTargets")) as {
      targetInfos: { targetId: string; type: string }[];
    };
    const target = targetInfos.find((info) => info.type === "page");
    const attached = await this.#call("Target.attachToTarget", { targetId: target?.targetId, flatten: true });
    this.#session = attached["sessionId"] as string;
    for (const domain of ["Page", "Runtime", "Log", "Network"]) await this.#call(`${domain}.enable`);
  }

  /** Evaluates an expression in the page and returns its value, awaiting it if it is a promise. */
  async evaluate(expression: string): Promise<unknown> {
    const reply = await this.#call("Runtime.evaluate", { expression, awaitPromise: true, returnByValue: true });
    return (reply["result"] as { value?: unknown }).value;
  }

  async until(condition: string): Promise<void> {
    while ((await this.evaluate(`Boolean(${condition})`)) !== true)
      await new Promise((resolve) => setTimeout(resolve, 20));
  }

  async movePointer(x: number, y: number): Promise<void> {
    await this.#call("Input.dispatchMouseEvent", { type: "mouseMoved", x, y });
  }

  /** Presses the left button at one point and releases it at another; at the same point, that is a click. */
  async drag([x, y]: readonly [number, number], [toX, toY]: readonly [number, number] = [x, y]): Promise<void> {
    const left = { button: "left", clickCount: 1 };
    await this.#call("Input.dispatchMouseEvent", { type: "mousePressed", x, y, ...left });
    await this.#call("Input.dispatchMouseEvent", { type: "mouseMoved", x: toX, y: toY, button: "left" });
    await this.#call("Input.dispatchMouseEvent", { type: "mouseReleased", x: toX, y: toY, ...left });
  }

  /** Presses and releases a key, named as in `KeyboardEvent.key`. */
  async press(key: string, { shift = false } = {}): Promise<void> {
    const event = { key, modifiers: shift ? 8 : 0 };
    // Chromium moves the focus and activates buttons by key code and text, not by name.
    const native = { Tab: { windowsVirtualKeyCode: 9 }, Enter: { windowsVirtualKeyCode: 13, text: "\r" } }[key];
    await this.#call("Input.dispatchKeyEvent", { type: "keyDown", ...event, ...native });
    await this.#call("Input.dispatchKeyEvent", { type: "keyUp", ...event });
  }

  /** Fits the viewport to the part of the page from the top of one element to the bottom of another. */
  async showOnly(first: string, last: string): Promise<void> {
    const boxOf = (selector: string): string =>
      `document.querySelector(${JSON.stringify(selector)}).getBoundingClientRect()`;
    const size = `[innerWidth, Math.ceil(${boxOf(last)}.bottom - ${boxOf(first)}.top) + 14]`;
    const [width, height] = (await this.evaluate(size)) as [number, number];
    await this.#call("Emulation.setDeviceMetricsOverride", { width, height, deviceScaleFactor: 1, mobile: false });
    await this.evaluate(`scrollBy(0, ${boxOf(first)}.top - 8)`);
  }

  /** Takes a screenshot of the whole page or of the viewport. */
  async screenshot(of: "page" | "window" = "page", format: "png" | "webp" = "png"): Promise<Buffer> {
    const shot = await this.#call("Page.captureScreenshot", { format, captureBeyondViewport: of === "page" });
    return Buffer.from(shot["data"] as string, "base64");
  }

  async close(): Promise<void> {
    const exited = new Promise((resolve) => this.#browser.once("exit", resolve));
    // Kill the whole process group: Chromium's child processes hold the pipes too.
    process.kill(-(this.#browser.pid as number), "SIGKILL");
    await exited;
    this.#input.destroy();
    this.#output.destroy();
    rmSync(this.#profile, { recursive: true, force: true, maxRetries: 5 });
  }

  #call(method: string, params: object = {}): Promise<Record<string, unknown>> {
    const id = ++this.#lastId;
    const session = this.#session === null ? {} : { sessionId: this.#session };
    this.#input.write(`${JSON.stringify({ id, method, params, ...session })}\0`);
    return new Promise((resolve, reject) => {
      this.#waiting.set(id, (reply) =>
        reply.error === undefined
          ? resolve(reply.result ?? {})
          : reject(new Error(`${method}: ${reply.error.message}`)),
      );
    });
  }

  #read(text: string): void {
    const parts = (this.#received + text).split("\0");
    this.#received = parts.pop() as string;
    for (const part of parts) this.#dispatch(JSON.parse(part) as Reply);
  }

  #dispatch(reply: Reply): void {
    if (reply.id !== undefined) {
      this.#waiting.get(reply.id)?.(reply);
      this.#waiting.delete(reply.id);
      return;
    }
    if (reply.method === "Page.frameNavigated") this.#onNavigated();
    const entry = reply.params?.["entry"] as { level?: string; text?: string } | undefined;
    if (reply.method === "Log.entryAdded" && (entry?.level === "error" || entry?.level === "warning"))
      this.errors.push(entry.text ?? "");
    if (reply.method === "Runtime.exceptionThrown") this.errors.push(JSON.stringify(reply.params));
    if (reply.method === "Runtime.consoleAPICalled" && reply.params?.["type"] !== "log")
      this.errors.push(JSON.stringify(reply.params));
    if (reply.method === "Network.requestWillBeSent") {
      const url = (reply.params?.["request"] as { url?: string } | undefined)?.url ?? "";
      if (!/^(file|data|about):/.test(url)) this.errors.push(`network request for ${url}`);
    }
  }
}
