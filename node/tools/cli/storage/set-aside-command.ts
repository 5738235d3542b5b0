/** `picket set-aside FILE`: lets a stopped server join its ensemble empty. */

import process from 'node:process';
import { loadConfigFile, readConfig, readConfigText } from '../../../common/config/load-config.ts';
import type { PeerConfig } from '../../../common/config/peer-config.ts';
import { picket } from '../../../common/formats/command-text.ts';
import { shellQuote } from '../../../common/formats/shell-quote.ts';
import { printableLines } from '../../../core/printable.ts';
import { ExitCode } from '../../../server/runtime/exit-codes.ts';
import { lockAndSetAside, type MovedData } from '../../../storage/offline/set-aside.ts';
import { predictStartAfter } from '../../../storage/offline/start-prediction.ts';
import { formatObstacle, type StartDecision } from '../../../storage/replica/start-decision.ts';
import { findLocalServer } from '../../management/board/local-server.ts';
import { runTool } from '../../management/command/tool-errors.ts';

/** A server that was removed would copy the tree, but never become a member. */
const REJOIN_ADVICE =
  'If the ensemble no longer lists this board, invite it instead, on a member: sudo picket invite';

export function runSetAside(file: string, wantsNewEnsemble: boolean): Promise<number> {
  return runTool('set-aside', async () => {
    const { config } = loadConfigFile(file);
    const start = predictStartAfter(config, 'empty', wantsNewEnsemble);
    const lines = describeMove(config, lockAndSetAside(config), start);
    process.stdout.write(`${printableLines(lines.join('\n'))}\n`);
    return ExitCode.ok;
  });
}

function describeMove(
  config: PeerConfig,
  { targets, hasJournal }: MovedData,
  start: StartDecision,
): string[] {
  if (targets.length === 0) return [`There is no data to set aside in ${config.dataDir}.`];
  const isSelfContained = targets.length === 1 && hasJournal;
  return [
    `Moved the data to ${targets.join(' and ')}. Nothing was deleted.`,
    ...(isSelfContained
      ? [`To read it: ${picket('log dump')} ${shellQuote(targets[0] ?? '')}`]
      : []),
    describeStart(config, start),
  ];
}

function describeStart({ file, mode, installation }: PeerConfig, start: StartDecision): string {
  if ('reason' in start) return `The server cannot serve yet: ${formatObstacle(start)}`;
  if (mode === 'standalone') return 'This server is standalone, so it starts with an empty tree.';
  if (start.kind === 'found' && start.isAlone)
    return 'This server is the only voter, so it starts a new ensemble with an empty tree.';
  const { unit } = findLocalServer(readConfig(readConfigText(file), { file }), undefined);
  const command = unit ? 'sudo systemctl start picket' : `${picket('server')} ${shellQuote(file)}`;
  const advice = `The server copies the tree from the leader once you start it: ${command}`;
  return installation === 'init' ? `${advice}\n${REJOIN_ADVICE}` : advice;
}
