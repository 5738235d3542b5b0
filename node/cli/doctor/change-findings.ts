/** Finds files that have changed since the server read them. */
import path from 'node:path';
import { type Findings, finding } from '../../admin/health/finding.ts';
import { sharedSettings } from '../../config/config-text.ts';
import { hasTrait } from '../../config/keys/key-traits.ts';
import { statOf } from '../../formats/optional-files.ts';
import { SERVER_SOCKET } from '../../log/layout.ts';
import type { LocalServer } from '../../management/board/local-server.ts';
import { type Survey, viewOf } from '../../management/members/survey.ts';

const RESTART = 'run sudo picket restart';

export function* changeFindings({ config }: LocalServer, { own }: Survey): Findings {
  const running = viewOf(own)?.settings;
  const written = sharedSettings(config);
  // The members of a reconfiguration are in the journal, which may be unreadable.
  const hasMembersInFile = viewOf(own)?.reconfigured === undefined;
  // An older server reports fewer settings.
  const keys = Object.keys({ ...running, ...written }).filter((key) =>
    hasTrait(key, 'member') ? hasMembersInFile : running?.[key] !== undefined,
  );
  const changed = keys.filter((key) => running !== undefined && running[key] !== written[key]);
  if (changed.length > 0) {
    const text = `${config.file} has changed since the server started: ${changed.join(', ')}`;
    yield finding('warning', 'restart-needed', text, RESTART);
  }
  const startedAtMs = statOf(path.join(config.dataDir, SERVER_SOCKET))?.mtimeMs ?? Infinity;
  // A server reloads its clients' users, but not the logins between servers.
  const jaasFile = config.quorumSecurity.sasl === 'off' ? undefined : config.sasl.jaasFile;
  for (const file of [config.clusterKeyFile, config.secondClusterKeyFile, jaasFile]) {
    const changedAtMs = file === undefined ? 0 : (statOf(file)?.mtimeMs ?? 0);
    if (changedAtMs <= startedAtMs || changedAtMs > Date.now()) continue;
    const text = `${file} has changed since the server started, which still uses the old contents`;
    yield finding('warning', 'restart-needed', text, `compare it on all boards, then ${RESTART}`);
  }
}
