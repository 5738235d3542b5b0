/** Generates bash completion from fixed word lists: starting Node.js on every TAB would be slow. */
import type { Command } from 'commander';
import { listPages } from '../help/manual.ts';
import { flattenCommands, type NamedCommand } from './command-tree.ts';

export function generateBashCompletion(picket: Command): string {
  // The program's own name may be `npx picket` or a path.
  const commands = flattenCommands(picket, 'picket');
  return `# Completes the commands and options of picket. If none matches, bash offers file names.
_picket() {
  local typed=picket word words options current=\${COMP_WORDS[COMP_CWORD]}
  for word in "\${COMP_WORDS[@]:1:COMP_CWORD-1}"; do
    case "$typed $word" in
      ${commands.map(({ words }) => `'${words}'`).join(' | ')}) typed+=" $word" ;;
    esac
  done
  case $typed in
${commands.map(formatCaseBranch).join('\n')}
  esac
  if [[ $current == -* ]]; then
    words=$options
  elif ((COMP_CWORD > 1)) && [[ $word != "\${typed##* }" ]]; then
    # Subcommands and actions directly follow their command.
    words=
  fi
  mapfile -t COMPREPLY < <(compgen -W "$words" -- "$current")
}
complete -o default -F _picket picket
`;
}

function formatCaseBranch({ words, command }: NamedCommand): string {
  const candidates =
    words === 'picket help'
      ? [...subcommandsOf(command.parent), ...listPages()]
      : (command.registeredArguments[0]?.argChoices ?? subcommandsOf(command));
  // `picket cli` parses its own options, which appear only in its usage line.
  const usageOptions = command.usage().match(/(?<!\w)-\w+/g) ?? [];
  const options = [...command.options.flatMap(({ long }) => long ?? []), ...usageOptions, '--help'];
  return `    '${words}') words='${candidates.join(' ')}' options='${options.join(' ')}' ;;`;
}

function subcommandsOf(command: Command | null): string[] {
  return command?.commands.map((it) => it.name()) ?? [];
}
