/** A package of faultline whose `sim` behaves as a test says, and prints what that of 0.10.0 would. */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { temporaryFolder } from "../../support/resources.ts";

export class FakeBuild {
  readonly root: string = temporaryFolder();
  readonly target: string = `ts=${this.root}`;
  readonly main: string = join(this.root, "dist/src/main.js");

  /** `code` runs before the result is printed. It may change `report`, and call `fail(seed)`. */
  constructor(code = "") {
    mkdirSync(join(this.root, "dist/src/etcd"), { recursive: true });
    writeFileSync(join(this.root, "package.json"), '{ "name": "faultline", "version": "0.10.0" }');
    writeFileSync(join(this.root, "dist/src/etcd/main.js"), "");
    writeFileSync(
      this.main,
      `const args = process.argv.slice(2);
      require("node:fs").appendFileSync(__dirname + "/calls", args.join(" ") + "\\n");
      const [count, base] = ["--seeds", "--base"].map((name) => Number(args[args.indexOf(name) + 1]));
      const operations = { ok: 1, failed: 0, unknown: 0 };
      const work = { undecided: [], causes: [], events: 1, operations, faults: {}, coverage: {} };
      const report = { ...work, seeds: count, failures: [], simulatedSeconds: 60, operationsMin: 1 };
      const fail = (seed) => {
        if (seed < base || seed >= base + count) return;
        const failure = { kind: "stale read", text: "n2 is behind", atUs: 1e6 };
        const repeat = "faultline sim --seed " + seed;
        console.error("   0.1s seed " + seed + " failed\\n        " + repeat);
        report.failures.push({ ...work, seed, failure, simulatedMs: 1000, digest: 0, repeat });
        process.exitCode = 2;
      };
      ${code};
      console.log(JSON.stringify(report, null, 2));`,
    );
  }

  /** The arguments of each start of its `faultline`. */
  get calls(): readonly string[] {
    const file = join(this.root, "dist/src/calls");
    return existsSync(file) ? readFileSync(file, "utf8").trim().split("\n") : [];
  }
}
