/** Defines `picket help`, which prints a command's options or a part of the manual. */
import type { Command } from 'commander';
import { helpCommand } from '../../../common/formats/command-text.ts';
import { ExitCode } from '../../../server/runtime/exit-codes.ts';
import { print } from '../../management/command/report.ts';
import type { HelpOptions } from './help-command.ts';

const EXAMPLES = `
Examples:
  picket help status
  picket help operate/backup
  picket help recovery#replacing-a-disk
  picket help --search certificate`;

export function addHelpCommand(program: Command, setExitCode: (exitCode: number) => void): void {
  program
    .command('help')
    .description("print a command's options, or a page or section of the manual")
    .argument('[topic...]', 'a command, PAGE or PAGE#SECTION; a unique page needs no folder')
    .option('--list', "list the manual's pages")
    .option('--search <word...>', 'find the sections that contain all these words')
    .addHelpText('after', EXAMPLES)
    .action(async (words: string[], options: HelpOptions, command: Command) => {
      if ([words[0], options.list, options.search].filter((it) => it !== undefined).length > 1)
        command.error('error: give only one of a topic, --list and --search');
      const named = words.reduce(
        (parent, word) => parent.commands.find((it) => it.name() === word) ?? parent,
        program,
      );
      const isCommand = words.length === 0 || program.commands.some((it) => it.name() === words[0]);
      if (isCommand && !options.list && !options.search) {
        named.outputHelp();
        const { listPages } = await import('./manual.ts');
        for (const page of listPages().filter((it) => it.endsWith(`/${words[0]}`)))
          print('', `In the manual: ${helpCommand(page)}`);
        return setExitCode(ExitCode.ok);
      }
      const { runHelp } = await import('./help-command.ts');
      const commands = program.commands.map((it) => it.name());
      setExitCode(await runHelp(words, options, commands));
    });
}
