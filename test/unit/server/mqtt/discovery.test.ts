/** The list of Home Assistant devices lets the next reporter remove them. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { BrokerLink } from '../../../../node/server/mqtt/broker-link.ts';
import { Discovery } from '../../../../node/server/mqtt/home-assistant/discovery.ts';
import { BRIDGE_LIMITS as limits } from '../../../../node/server/mqtt/limits.ts';
import type { Outbox } from '../../../../node/server/mqtt/outbox.ts';
import { board, ensemble } from '../../../helpers/boards/board-views.ts';
import { ManualClock } from '../../../helpers/sim/manual-clock.ts';
import { RecordingLog } from '../../../helpers/system/recording-log.ts';

test('a device is listed even if its batch never finishes', () => {
  const clock = new ManualClock();
  const retained = new Map<string, string>();
  const publish: Outbox['publish'] = (topic, payload) => void retained.set(topic, `${payload}`);
  const discovery = new Discovery({
    ...{ base: 'picket', sid: 1, homeAssistantPrefix: 'ha', clock, limits },
    log: new RecordingLog(),
    outbox: { publish } as Outbox,
    openLink: () => ({ start() {} }) as BrokerLink,
    onAnnounced() {},
    onResigned() {},
  });
  discovery.update({
    view: ensemble({ leaderSid: 1, boards: [board(1), board(9)] }),
    states: new Map([[1, { state: 'leading', sid: 1, homeAssistant: true }]]),
    announced: JSON.stringify({ topics: ['ha/device/picket_picket_2/config'] }),
  });
  clock.advance(limits.cursorWaitMs);
  assert.match(retained.get('picket/discovery') ?? '', /picket_2\/config.*picket_9\/config/);
});
