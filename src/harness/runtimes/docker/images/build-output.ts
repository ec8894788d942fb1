/** Finds the cause of a failed image build in the builder's output. */
import { stripVTControlCharacters } from "node:util";
import { clip } from "../../../model/format.ts";
import { firstErrorIn } from "../../../targets/build-errors.ts";

const KEPT_CHARACTERS = 256 * 1024;
const LAST_LINES = 4;
const CAUSE_MAX_CHARACTERS = 600;
/** The line with which Docker or Podman begins an instruction of the Dockerfile. */
const STEP = /^step \d+\/\d+ ?:.*$/im;
const BUILDER_NOTE = /^(?:-{2,3}> |Removing intermediate container )/;

export class BuildOutput {
  #text = "";

  /** A part may end within a line. */
  add(part: string): void {
    this.#text = (this.#text + part).slice(-KEPT_CHARACTERS);
  }

  /** The first error of the last step, or else its last lines, in one line. Empty if that step printed nothing. */
  cause(): string {
    const step = stripVTControlCharacters(this.#text).split(STEP).at(-1) as string;
    const lines = step
      .split(/[\r\n]/)
      .map((line) => line.trim())
      .filter((line) => line !== "" && !BUILDER_NOTE.test(line));
    return clip(firstErrorIn(step) ?? lines.slice(-LAST_LINES).join(" | "), CAUSE_MAX_CHARACTERS);
  }
}
