/** The `--runtime` and `--proxy` options of the commands that launch a cluster. */
import { Option } from "commander";

export function runtimeOption(): Option {
  return new Option("--runtime <runtime>", "run the members as processes or as containers").choices([
    "process",
    "docker",
  ]);
}

/** `--runtime` for `run`, which alone can put its members into pods. */
export function runRuntimeOption(): Option {
  return new Option("--runtime <runtime>", "run the members as processes, as containers or as pods").choices([
    "process",
    "docker",
    "kubernetes",
  ]);
}

export function proxyOption(): Option {
  return new Option("--proxy <proxy>", "proxy for network faults: Shopify's Toxiproxy or the embedded one").choices([
    "auto",
    "toxiproxy",
    "embedded",
  ]);
}
