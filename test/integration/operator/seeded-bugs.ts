/** The bugs that the random operator must find, as patches to the sources below node. */
import type { TextPatch } from '../../sim/bugs/patch.ts';

export const BUGS: Readonly<Record<string, readonly TextPatch[]>> = {
  'empty-file-runs-standalone': [
    ['storage/replica/start-decision', 'if (dynamicConfigFile === undefined ||', 'if (true ||'],
  ],
  'restore-reuses-epochs': [
    [
      'tools/cli/backup/restored-state',
      'skipEpochs(Math.max(backup.epoch, former.epoch))',
      'backup.epoch',
    ],
  ],
  'undialable-server-is-elected': [
    [
      'core/zab/election/undialable-leaders',
      'if (attempt === null || !hasTried) return;',
      'return;',
    ],
  ],
  'stored-address-is-kept': [
    ['server/runtime/moved-servers', 'if (line === undefined ||', 'if (true ||'],
    [
      'tools/management/members/change-plan',
      'return planNewLine(current, online, joining);',
      'return [remove(current, leaving), add(remove(current, leaving).members, joining)];',
    ],
  ],
};
