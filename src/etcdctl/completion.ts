/**
 * Shell completion. Each script only passes the line up to the cursor to `etcdctl __complete`, on standard input, so
 * the candidates come from the same declarations as the parser's.
 */
import { Command, type Option } from "commander";
import { findOption, optionsOf, selectCommand } from "./command-line.ts";
import type { Context } from "./context.ts";
import { CommandError, ExitCode } from "./errors.ts";
import { splitWords } from "./txn-parse.ts";

/** The hidden command that the scripts call. */
export const COMPLETE = "__complete";

/** Each script is given the program's name, and a function name derived from it. */
const SCRIPTS: Readonly<Record<string, (name: string, id: string) => string>> = {
  bash: (name, id) => `# bash completion for ${name}
${id}() {
  local IFS=$'\\n'
  COMPREPLY=($(printf '%s\\n' "\${COMP_LINE:0:COMP_POINT}" | ${name} ${COMPLETE} 2>/dev/null))
  # bash replaces only the part of --flag=value after the equals sign.
  if [[ $COMP_WORDBREAKS == *=* ]]; then COMPREPLY=("\${COMPREPLY[@]#*=}"); fi
}
complete -o default -F ${id} ${name}`,
  zsh: (name, id) => `#compdef ${name}
${id}() {
  local -a candidates
  candidates=(\${(f)"$(print -r -- "\${words[1,CURRENT-1]} $PREFIX" | ${name} ${COMPLETE} 2>/dev/null)"})
  if (( $#candidates )); then compadd -a candidates; else compset -P '*='; _files; fi
}
compdef ${id} ${name}
# A file in fpath is loaded by the first completion, which it must also serve.
if [[ $zsh_eval_context[-1] == loadautofunc ]]; then ${id} "$@"; fi`,
  fish: (name, id) => `# fish completion for ${name}
function ${id}
    set -l candidates (commandline --current-process --cut-at-cursor | ${name} ${COMPLETE} 2>/dev/null)
    if set -q candidates[1]
        printf '%s\\n' $candidates
    else
        __fish_complete_path (commandline --current-token)
    end
end
complete --command ${name} --no-files --arguments '(${id})'`,
  powershell: (name) => `# PowerShell completion for ${name}
Register-ArgumentCompleter -Native -CommandName '${name}' -ScriptBlock {
    param($word, $command, $cursor)
    $length = $cursor - $command.Extent.StartOffset
    $command.Extent.Text.PadRight($length).Substring(0, $length) | & '${name}' ${COMPLETE} 2>$null
}`,
};

export function completionCommand(): Command {
  const command = new Command("completion").description(
    "Prints a completion script; load it in bash with: source <(etcdctl-ts completion bash)",
  );
  return command.addArgument(command.createArgument("[shell]").choices(Object.keys(SCRIPTS)));
}

export async function completion(context: Context, args: readonly string[]): Promise<void> {
  const [shell = ""] = args;
  const script = args.length === 1 && Object.hasOwn(SCRIPTS, shell) ? SCRIPTS[shell] : undefined;
  if (script === undefined)
    throw new CommandError(ExitCode.ERROR, `completion needs one argument: ${Object.keys(SCRIPTS).join(", ")}`);
  const { executable } = context.world;
  context.line(script(executable, `__${executable.replace(/\W/g, "_")}_complete`));
}

/** The completions of the last word of `line`, which starts with the program's name. None stands for file names. */
export function completions(root: Command, line: string): readonly string[] {
  const words = splitWords(line).slice(1);
  const current = /\s$/.test(line) ? "" : (words.pop() ?? "");
  if (words.includes("--")) return [];
  const { command } = selectCommand(root, words);
  return candidates(command, words.at(-1) ?? "", current).filter((each) => each.startsWith(current));
}

function candidates(command: Command, previous: string, current: string): readonly string[] {
  const choices = (option: Option | undefined): readonly string[] => option?.argChoices ?? [];
  const pending = findOption(command, previous);
  if (pending?.required) return choices(pending);
  const [, flag] = /^(-[^=]+)=/.exec(current) ?? [];
  if (flag !== undefined) return choices(findOption(command, flag)).map((choice) => `${flag}=${choice}`);
  if (current.startsWith("-"))
    return [...optionsOf(command).flatMap(({ long, hidden }) => (hidden ? [] : (long ?? []))), "--help"];
  return [...command.commands.map((each) => each.name()), ...(command.registeredArguments[0]?.argChoices ?? [])];
}
