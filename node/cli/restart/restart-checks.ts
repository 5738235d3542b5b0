/** Finds out, before a server is stopped, whether the installed version would start in its place. */
import { ConfigError, formatProblem } from '../../config/config-error.ts';
import { ExitCode } from '../../runtime/exit-codes.ts';
import { checkConfig } from '../check/check-command.ts';
import { REPAIR_NOTE } from '../check/data-findings.ts';
import { CommandError } from '../common/command-error.ts';
import { warn } from '../common/report.ts';
import { accessFindings } from '../doctor/access-findings.ts';
import { outputOf } from '../doctor/local-server.ts';
import { packageVersion } from '../package-files.ts';
import type { LocalBoard } from '../setup/local-board.ts';

/** With these warnings of `picket check`, a server would exit or stay out of its ensemble. */
const HARMFUL_CODES: readonly string[] = [
  'data-unusable',
  'cannot-vote',
  'store-unusable',
  'port-in-use',
  'key-changed',
];

/** Throws CommandError. `acceptsRisk` turns the findings that are not certain into warnings. */
export async function checkRestart(board: LocalBoard, acceptsRisk: boolean): Promise<void> {
  checkProgram(board);
  const { config, findings } = await checkConfig(board.file);
  if (findings.problems.length > 0)
    throw refusal(new ConfigError(findings.problems).message.split('\n'));
  const risks = [
    ...findings.warningDetails
      .filter(
        (it) => HARMFUL_CODES.includes(it.id?.code ?? '') && !it.message.includes(REPAIR_NOTE),
      )
      .map(formatProblem),
    ...[...accessFindings({ ...board.server, config })]
      .filter(({ severity }) => severity === 'error')
      .map(({ text, remedy }) => `${text}; ${remedy}`),
  ];
  if (risks.length > 0 && !acceptsRisk) throw refusal(risks, 'To restart anyway, add --force');
  for (const risk of risks) warn(risk);
}

/** The other checks are this program's, so they hold only if the service runs the same version. */
function checkProgram({ server }: LocalBoard): void {
  const [, line] = /argv\[\]=(.+?) server /.exec(server.unit?.get('ExecStart') ?? '') ?? [];
  if (line === undefined) return;
  const [program = '', ...args] = line.split(' ');
  const version = outputOf(program, ...args, '--version').trim();
  if (version === '') throw refusal([`${line} --version fails; install Picket again`]);
  if (version.split(/\s/).includes(packageVersion())) return;
  throw refusal([
    `the service runs ${line}, version ${version}, but this command is version ` +
      `${packageVersion()}; remove one of the two installations`,
  ]);
}

function refusal(reasons: readonly string[], ...remedy: string[]): CommandError {
  const lines = reasons.map((it) => `  ${it.trim()}`);
  const text = ['the server was not restarted, because it might not return:', ...lines, ...remedy];
  return CommandError.multiline(text.join('\n'), ExitCode.invalidInvocation);
}
