/** `relevo completion` prints a completion script for bash or zsh. The script gets the keys from `relevo ls`. */
import { Command as Parser } from 'commander';
import { ExitCode, UsageError } from '../exit-code.js';
import { addGlobalOptions, OUTPUT_FORMATS } from '../settings.js';
import type { Command } from '../command.js';

/** Creates the command. `commands` is a function because the list contains this command too. */
export function completionCommand(commands: () => Promise<readonly Command[]>): Command<[string]> {
  return {
    name: 'completion',
    usage: '<shell>',
    summary: 'print the completion script for bash or zsh: eval "$(relevo completion zsh)"',
    async run({ print }, [shell]) {
      if (shell === 'bash') print.line(bashScript(await commands()));
      else if (shell === 'zsh') print.line(`${ZSH_SETUP}\n${bashScript(await commands())}`);
      else throw new UsageError(`no completion for "${shell}"; expected bash or zsh`);
      return ExitCode.ok;
    },
  };
}

/** bashcompinit needs the completion system, which a zsh without a .zshrc has not loaded. */
const ZSH_SETUP = `autoload -Uz compinit bashcompinit
(( $+functions[compdef] )) || compinit -i
bashcompinit`;

const OPTIONS = [
  ...addGlobalOptions(new Parser()).options.map(({ long }) => long),
  '--help',
  '--version',
].join(' ');

/** zsh also understands this script, through bashcompinit. */
function bashScript(commands: readonly Command[]): string {
  const names = commands.map(({ name }) => name);
  const withKeys = commands
    .filter((command) => command.completes === 'key')
    .flatMap((command) => [command.name, ...(command.aliases ?? [])]);
  return `_relevo() {
  local current="\${COMP_WORDS[COMP_CWORD]}" before="\${COMP_WORDS[COMP_CWORD-1]}"
  case "$before" in
    -o|--output) COMPREPLY=($(compgen -W '${OUTPUT_FORMATS.join(' ')}' -- "$current")); return ;;
    --consistency) COMPREPLY=($(compgen -W 'linearizable stale' -- "$current")); return ;;
    completion) COMPREPLY=($(compgen -W 'bash zsh' -- "$current")); return ;;
    ${withKeys.join('|')})
      [[ "$current" == -* ]] || { COMPREPLY=($(relevo --timeout 500ms -o raw ls --keys --limit 50 -- "$current" 2>/dev/null)); return; } ;;
  esac
  if [[ "$current" == -* ]]; then COMPREPLY=($(compgen -W '${OPTIONS}' -- "$current"))
  elif [[ "$COMP_CWORD" -eq 1 ]]; then COMPREPLY=($(compgen -W '${names.join(' ')} help' -- "$current"))
  else COMPREPLY=($(compgen -f -- "$current")); fi
}
complete -F _relevo relevo`;
}
