/** The section of a run's page from which a reader who has nothing else can repeat the run. */
import type { Section } from "../document/frame.ts";
import { splitAtCode } from "../document/head.ts";
import { type Html, html } from "../document/html.ts";

/** It has no secrets, by the rules of a pack. */
export type Repeat = SavedPlan | { readonly whyImpossible: string };

interface SavedPlan {
  /** The name under which the plan is saved. */
  readonly file: string;
  /** The plan's YAML. */
  readonly text: string;
  /** The command that runs `file`. */
  readonly command: string;
  /** Whether the plan needs any consent. */
  readonly runsPrograms: boolean;
  /** The options that it needs, and `command` lacks. */
  readonly missingConsent: string | null;
  /** What the reader must supply. Backticks mark code. */
  readonly needs: readonly string[];
}

/** What to do with a command that lacks the consent of `options`. Backticks mark code. */
export function consentAdvice(options: string): string {
  return `The plan runs programs on your host. Read it, and to allow that, add \`${options}\` to the command.`;
}

export function withCode(text: string): readonly Html[] {
  return splitAtCode(text).map((part, i) => (i % 2 === 0 ? html`${part}` : html`<code>${part}</code>`));
}

/** The section has no body without `repeat`. */
export function repeatSection(repeat: Repeat | undefined): Section {
  const section = { id: "repeat", title: "Repeat this run" };
  if (repeat === undefined) return { ...section, body: null };
  if ("whyImpossible" in repeat)
    return { ...section, body: html`<p>The plan of this run cannot be written as a file: ${repeat.whyImpossible}</p>` };
  const { file, text, command, runsPrograms, missingConsent, needs } = repeat;
  const url = `data:application/yaml;charset=utf-8,${encodeURIComponent(text.replace(/\p{Surrogate}/gu, "\uFFFD"))}`;
  const warning = runsPrograms ? "The plan runs programs on your host, so read it first." : "";
  const caution = missingConsent === null ? warning : consentAdvice(missingConsent);
  const body = html`<p>Save <a href="${url}" download="${file}">${file}</a>, which has this run's target, settings and seed, and run it.${caution === "" ? null : html` ${withCode(caution)}`}</p>
<pre class="command">${command}</pre>${needs.length === 0 ? null : html`<p>You also need ${withCode(needs.join("; "))}.</p>`}
<details><summary>The text of ${file}</summary><pre>${text}</pre></details>`;
  return { ...section, body };
}
