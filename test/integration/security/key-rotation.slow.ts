/** The short form of key-rotation.long.ts: one key rotation and one power cut. */
import { test } from 'node:test';
import { LAST_RELEASE, releaseSkipReason } from '../../helpers/apache/released.ts';
import { withRollout } from '../../helpers/servers/rollout.ts';

const skip = releaseSkipReason(LAST_RELEASE) ?? false;

test('an upgrade, `require`, a new key and the return to `off` lose nothing', { skip }, () =>
  withRollout({}, async (rollout) => {
    await rollout.moveThrough('accept', 'prefer', 'require');
    await rollout.cutPower();
    await rollout.rotateKey();
    await rollout.moveThrough('prefer', 'accept', 'off');
  }),
);
