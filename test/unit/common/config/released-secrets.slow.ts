/** A secret file gives the same secret as in the last release, whatever its bytes are. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as current from '../../../../node/common/config/secret-file.ts';
import { decodeSecret } from '../../../../node/common/config/secret-text.ts';
import { attempt } from '../../../../node/common/formats/optional-files.ts';
import { Prng } from '../../../../node/core/prng.ts';
import {
  buildReleased,
  LAST_RELEASE,
  releaseSkipReason,
} from '../../../helpers/apache/released.ts';
import { encodeInAllForms } from '../../../helpers/commands/saved-forms.ts';

const PIECES = ['0123456789abcdef', 'pw', 'ü', '乂上', '=', ' ', '\n', '\r', '\0', '\ufeff', '#'];
const ENDINGS = ['', '', '\n', '# key version 2\n', '# key version 10\n', 'b=2\n', 'ü\n'];

function generateFile(prng: Prng): Buffer {
  const some = <T>(max: number, next: () => T): T[] =>
    Array.from({ length: prng.below(max) }, next);
  const part = (): Buffer => {
    if (prng.below(4) === 0) return Buffer.from(some(40, () => prng.below(256)));
    const text = some(8, () => prng.pick(PIECES)).join('');
    return prng.pick([...encodeInAllForms(text).values()]);
  };
  return Buffer.concat([part(), ...some(2, part), Buffer.from(prng.pick(ENDINGS))]);
}

const skip = releaseSkipReason(LAST_RELEASE) ?? false;
test(`keys and passwords are those of ${LAST_RELEASE.version}`, { skip }, async () => {
  const folder = `${buildReleased(LAST_RELEASE).directory}/dist/node/common/config`;
  const released: typeof current = await import(`${folder}/secret-file.js`);
  const { decodeText } = await import(`${folder}/text-file.js`);
  const prng = new Prng(1);
  let acceptedCount = 0;
  for (let count = 0; count < 50_000; count += 1) {
    const bytes = generateFile(prng);
    const hex = bytes.toString('hex');
    // The password of a key store is the whole text.
    assert.equal(decodeSecret(bytes), decodeText(bytes).text, hex);
    for (const kind of [current.CLUSTER_KEY, current.MQTT_PASSWORD]) {
      const [now, before] = [current, released].map((it) =>
        attempt(() => it.readSecret('file', kind, () => bytes).text),
      );
      assert.equal(now, before, hex);
      if (before !== undefined) acceptedCount += 1;
    }
  }
  assert.ok(acceptedCount > 50_000, `${acceptedCount} secrets`);
});
