/** The `--runtime` and `--proxy` options of the commands that launch a cluster. */
import { Option } from "commander";

export function runtimeOption(): Option {
  return new Option("--runtime <runtime>", "run the members as processes or as containers").choices([
    "process",
    "docker",
  ]);
}

export function proxyOption(): Option {
  return new Option("--proxy <proxy>", "proxy for network faults: Shopify's Toxiproxy or the embedded one").choices([
    "auto",
    "toxiproxy",
    "embedded",
  ]);
}
