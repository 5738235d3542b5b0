/** Finds files that have changed since the server read them. */
import path from 'node:path';
import { boardCommand } from '../../../common/config/remedies.ts';
import { statOf } from '../../../common/formats/optional-files.ts';
import { type Findings, finding } from '../../../core/boards/finding.ts';
import { SERVER_SOCKET } from '../../../storage/log/layout.ts';
import type { LocalServer } from '../../management/board/local-server.ts';
import { findPendingChange } from '../../management/board/running-settings.ts';
import { type Survey, viewOf } from '../../management/members/survey.ts';

export function* changeFindings({ config }: LocalServer, { own }: Survey): Findings {
  const pending = findPendingChange(config, viewOf(own));
  if (pending !== undefined) {
    const text = `${config.file} has changed since the server started: ${pending.keys.join(', ')}`;
    const condition = pending.causesOutage ? 'when a short outage is acceptable, ' : '';
    yield finding('warning', 'restart-needed', text, `${condition}run: ${pending.command}`);
  }
  const startedAtMs = statOf(path.join(config.dataDir, SERVER_SOCKET))?.mtimeMs ?? Infinity;
  // A server reloads its clients' users, but not the logins between servers.
  const jaasFile = config.quorumSecurity.sasl === 'off' ? undefined : config.sasl.jaasFile;
  for (const file of [config.clusterKeyFile, config.secondClusterKeyFile, jaasFile]) {
    const changedAtMs = file === undefined ? 0 : (statOf(file)?.mtimeMs ?? 0);
    if (changedAtMs <= startedAtMs || changedAtMs > Date.now()) continue;
    const text = `${file} has changed since the server started, which still uses the old contents`;
    const remedy = `compare it on all boards, then run: ${boardCommand(config, 'restart')}`;
    yield finding('warning', 'restart-needed', text, remedy);
  }
}
