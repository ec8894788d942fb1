/** A program for BROWSER that only records how it was called. */
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";

export class FakeBrowser {
  readonly program: string;

  /** `script` is shell code whose output is recorded. By default it prints the arguments. */
  constructor(folder: string, script = `printf '%s\\n' "$@"`) {
    this.program = join(folder, "fake browser");
    writeFileSync(this.program, `#!/bin/sh\nexec >>"$0.log"\n${script}\n`, { mode: 0o755 });
  }

  lines(): string[] {
    const log = `${this.program}.log`;
    return existsSync(log) ? readFileSync(log, "utf8").split("\n").slice(0, -1) : [];
  }
}
