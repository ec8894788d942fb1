/** Reads what a stage of the project's Dockerfiles puts into its image, to make the image without Docker. */
import { basename, join } from "node:path";

export interface Stage {
  /** Files and folders of the checkout, each with its absolute path in the image. */
  readonly copies: (readonly [source: string, target: string])[];
  readonly links: (readonly [target: string, path: string])[];
  /** The stage's part of the image's configuration, in OCI's spelling. */
  readonly config: { Env: string[]; WorkingDir: string; User?: string; Entrypoint?: string[]; Cmd?: string[] };
}

/** Returns the named stage, or the last one. Of a RUN instruction, only symbolic links are taken. */
export function readStage(dockerfile: string, name?: string): Stage {
  const stages = new Map<string | undefined, Stage>();
  let stage: Stage = { copies: [], links: [], config: { Env: [], WorkingDir: "/" } };
  const empty = structuredClone(stage);
  for (const line of dockerfile.replaceAll("\\\n", " ").split("\n")) {
    const [instruction = "", ...words] = line.trim().split(/\s+/);
    if (instruction === "FROM") {
      stage = structuredClone(stages.get(words[0]) ?? empty);
      stages.set(words[2], stage).set(undefined, stage);
    } else apply(stage, instruction, words);
  }
  const found = stages.get(name);
  if (found === undefined) throw new Error(`the Dockerfile has no stage ${name}`);
  return found;
}

function apply({ copies, links, config }: Stage, instruction: string, words: readonly string[]): void {
  const rest = words.join(" ");
  if (instruction === "WORKDIR") config.WorkingDir = rest;
  else if (instruction === "USER") config.User = rest;
  else if (instruction === "ENV") config.Env.push(rest.replaceAll('"', ""));
  else if (instruction === "ENTRYPOINT") config.Entrypoint = JSON.parse(rest);
  else if (instruction === "CMD") config.Cmd = JSON.parse(rest);
  else if (instruction === "RUN")
    for (const [, target = "", path = ""] of rest.matchAll(/ln -s (\S+) (\S+)/g)) links.push([target, path]);
  else if (instruction === "COPY" && !rest.startsWith("--from")) {
    const target = words.at(-1) ?? "";
    for (const source of words.slice(0, -1))
      copies.push([source, join(config.WorkingDir, target, target.endsWith("/") ? basename(source) : "")]);
  }
}
