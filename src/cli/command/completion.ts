// Shell completion for etcdctl and etcdutl. The generated scripts are short, because they call the tool's
// hidden command `__complete` to get the candidates for the words typed so far. They therefore always match
// the installed version.

import { ExitCode, ExitError } from "#base";
import type { Streams } from "../print/output.js";
import type { Command, CommandBody } from "./command.js";
import { flagsOf, search } from "./find.js";
import { takesNext } from "./pflag.js";

interface Needs {
  readonly args: readonly string[];
  readonly streams: Streams;
}

export function completionBody<C extends Needs>(name: string): CommandBody<C> {
  return {
    args: "[bash|zsh|fish|powershell]",
    long: `Prints a script that completes the command lines of ${name}. To load it:

bash:        eval "$(${name} completion bash)"
zsh:         source <(${name} completion zsh)
fish:        ${name} completion fish | source
PowerShell:  ${name} completion powershell | Out-String | Invoke-Expression

To load it in every session, add that line to your shell's startup file.`,
    run: async ({ args, streams }): Promise<undefined> => {
      if (args.length !== 1) {
        throw new ExitError(ExitCode.Error, `accepts 1 arg(s), received ${args.length}`);
      }
      const script = SCRIPTS[args[0]];
      if (script === undefined) {
        const text = `invalid argument ${JSON.stringify(args[0])} for "${name} completion"`;
        throw new ExitError(ExitCode.Error, text);
      }
      streams.out(script(name));
    },
  };
}

/**
 * Returns the completions of the last of `words`, one per line, each followed by a tab and a description. The
 * result is empty where arbitrary input is expected.
 */
export async function candidates<C>(root: Command<C>, words: readonly string[]): Promise<string> {
  const before = words.slice(0, -1);
  const begun = words[words.length - 1] ?? "";
  const { path, rest } = await search(root, before);
  const command = path[path.length - 1];
  const flags = flagsOf(path);
  const last = before[before.length - 1] ?? "";
  if (last.startsWith("-") && last !== "--" && takesNext(flags, last)) {
    const flag = flags.find(({ name, short }) => last === `--${name}` || last === `-${short}`);
    return (flag?.values ?? []).map((value) => `${value}\t\n`).join("");
  }
  const lineFor = (word: string, about: string): string =>
    word.startsWith(begun) ? `${word}\t${about}\n` : "";
  if (begun.startsWith("-")) return flags.map(({ name, help }) => lineFor(`--${name}`, help)).join("");
  if (rest.some((word) => !word.startsWith("-"))) return "";
  const children = (command.children ?? []).filter(({ hidden }) => hidden !== true);
  return children.map(({ name, short }) => lineFor(name, short)).join("");
}

const SCRIPTS: Readonly<Record<string, (name: string) => string>> = {
  bash: (name) => `# Completes the command lines of ${name}.
_${name}() {
  # bash 3.2 joins a slice into one word unless IFS contains a space.
  local words=("\${COMP_WORDS[@]:1:COMP_CWORD}")
  local IFS=$'\\n' word="\${COMP_WORDS[COMP_CWORD]}"
  COMPREPLY=($(compgen -W "$(${name} __complete "\${words[@]}" 2>/dev/null | cut -f1)" -- "$word"))
}
complete -o default -F _${name} ${name}
`,
  zsh: (name) => `#compdef ${name}
# Completes the command lines of ${name}.
_${name}() {
  local -a found
  found=(\${(f)"$(${name} __complete "\${(@)words[2,CURRENT]}" 2>/dev/null | sed -e 's/:/\\\\:/g' -e $'s/\\t/:/')"})
  if (( \${#found} )); then _describe ${name} found; else _files; fi
}
if [ "\${funcstack[1]}" = "_${name}" ]; then _${name} "$@"; else compdef _${name} ${name}; fi
`,
  fish: (name) => `# Completes the command lines of ${name}.
complete -c ${name} -a '(${name} __complete (commandline -opc)[2..-1] (commandline -ct) 2>/dev/null)'
`,
  powershell: (name) => `# Completes the command lines of ${name}.
Register-ArgumentCompleter -Native -CommandName ${name} -ScriptBlock {
  param($word, $line)
  $words = @($line.CommandElements | Select-Object -Skip 1 | ForEach-Object { $_.ToString() })
  if ($word -eq '') { $words += '' }
  ${name} __complete @words 2>$null | ForEach-Object {
    $value, $about = $_ -split "\`t", 2
    if (-not $about) { $about = $value }
    [System.Management.Automation.CompletionResult]::new($value, $value, 'ParameterValue', $about)
  }
}
`,
};
