/** The short form of key-rotation.long.ts: one key rotation and one power cut. */
import { test } from 'node:test';
import { releaseSkipReason } from '../../helpers/apache/released.ts';
import { RELEASE, withRollout } from '../../helpers/servers/rollout.ts';

const skip = releaseSkipReason(RELEASE) ?? false;

test('0.2.0 goes to `require`, a new key and back to `off` without loss', { skip }, () =>
  withRollout({}, async (rollout) => {
    await rollout.moveThrough('accept', 'prefer', 'require');
    await rollout.cutPower();
    await rollout.rotateKey();
    await rollout.moveThrough('prefer', 'accept', 'off');
  }),
);
