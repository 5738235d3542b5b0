/** Finds out, before a server is stopped, whether the installed version would start. */
import { ConfigError, formatProblem } from '../../../common/config/config-error.ts';
import type { PeerConfig } from '../../../common/config/peer-config.ts';
import { isTooOld, upgradeRemedy } from '../../../common/config/remedies.ts';
import { helpCommand } from '../../../common/formats/command-text.ts';
import { isServingRole } from '../../../core/boards/board-report.ts';
import { CLUSTER_TLS_STAGES } from '../../../core/boards/cluster-tls.ts';
import { softwareOf } from '../../../server/ensemble/query-server.ts';
import { ExitCode } from '../../../server/runtime/exit-codes.ts';
import type { LocalBoard } from '../../management/board/local-board.ts';
import { outputOf } from '../../management/board/local-server.ts';
import { CommandError } from '../../management/command/command-error.ts';
import { warn } from '../../management/command/report.ts';
import { queryOwnPort, queryOwnServer } from '../../management/members/ensemble-state.ts';
import { packageVersion } from '../../management/package-files.ts';
import { checkConfig } from '../check/check-command.ts';
import { explainDenial } from '../common/sudo-advice.ts';
import { accessFindings } from '../doctor/access-findings.ts';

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
  const denial = explainDenial(board.file, true);
  if (denial !== undefined) throw new CommandError(denial);
  checkProgram(board);
  const { config, findings } = await checkConfig(board.file);
  if (findings.problems.length > 0)
    throw refusal(new ConfigError(findings.problems).message.split('\n'));
  const risks = [
    ...findings.warningDetails
      .filter(({ id }) => id && HARMFUL_CODES.includes(id.code) && !('isRepairable' in id))
      .map(formatProblem),
    ...[...accessFindings({ ...board.server, config })]
      .filter(({ severity }) => severity === 'error')
      .map(({ text, remedy }) => `${text}; ${remedy}`),
    ...(await findVersionConflict(board)),
    ...(await findStageConflict(board, config)),
  ];
  if (risks.length > 0 && !acceptsRisk) throw refusal(risks, 'To restart anyway, add --force');
  for (const risk of risks) warn(risk);
}

async function findVersionConflict(board: LocalBoard): Promise<string[]> {
  const running = softwareOf(await queryOwnPort(board).catch(() => undefined));
  if (running === undefined || !isTooOld(running)) return [];
  const remedy = upgradeRemedy(board.config, [running]);
  return [`it runs ${running}, which cannot run beside this version; ${remedy}`];
}

/** Only adjacent stages of cluster TLS work together. */
async function findStageConflict(board: LocalBoard, config: PeerConfig): Promise<string[]> {
  const { boards = [] } = (await queryOwnServer(board).catch(() => undefined)) ?? {};
  const own = CLUSTER_TLS_STAGES.indexOf(config.clusterTls);
  const conflicts = boards.filter(({ clusterTls, role }) => {
    if (clusterTls === undefined || !isServingRole(role)) return false;
    return Math.abs(CLUSTER_TLS_STAGES.indexOf(clusterTls) - own) > 1;
  });
  const other = conflicts.find(({ sid }) => sid !== config.sid);
  if (other === undefined) return [];
  return [
    `picket.cluster.tls is ${config.clusterTls}, which does not work with ${other.clusterTls} on ` +
      `server ${other.sid}; change one stage at a time: see ${helpCommand('operate/tls')}`,
  ];
}

/** The other checks are this program's, so they hold only if the service runs the same version. */
function checkProgram({ server }: LocalBoard): void {
  const [, line] = /argv\[\]=(.+?) server /.exec(server.unit?.get('ExecStart') ?? '') ?? [];
  if (line === undefined || line.includes('$')) return;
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
