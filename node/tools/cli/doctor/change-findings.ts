/** Finds files that have changed since the server read them. */
import { SET } from '../../../common/config/config-text.ts';
import { linePrints } from '../../../common/config/line-prints.ts';
import { boardCommand } from '../../../common/config/remedies.ts';
import { CLUSTER_KEY, SECOND_CLUSTER_KEY } from '../../../common/config/secret-file.ts';
import { type Finding, type Findings, finding } from '../../../core/boards/finding.ts';
import { queryChangedFiles } from '../../management/board/changed-files.ts';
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
}

export async function secretFindings({ config }: LocalServer, { own }: Survey): Promise<Finding[]> {
  const changed = (await queryChangedFiles(config.dataDir)) ?? [];
  // The fingerprints of random keys also cover a key in another file.
  const written = linePrints(config);
  const hasOtherKey = ({ key }: typeof CLUSTER_KEY): boolean => {
    const prints = [written[key] ?? SET, viewOf(own)?.lines[key] ?? SET];
    return !prints.includes(SET) && prints[0] !== prints[1];
  };
  const files = [
    (changed.includes('clusterKey') || hasOtherKey(CLUSTER_KEY)) && config.clusterKeyFile,
    (changed.includes('secondClusterKey') || hasOtherKey(SECOND_CLUSTER_KEY)) &&
      config.secondClusterKeyFile,
    changed.includes('peerLogins') && config.sasl.jaasFile,
  ];
  return files.filter(Boolean).map((file) => {
    const text = `${file} has changed since the server started, which still uses the old contents`;
    const remedy = `compare it on all boards, then run: ${boardCommand(config, 'restart')}`;
    return finding('warning', 'restart-needed', text, remedy);
  });
}
