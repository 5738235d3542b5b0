import assert from 'node:assert/strict';
import { test } from 'node:test';
import { systemTimers } from '../../../../node/common/system/system-clock.ts';
import { EventLog } from '../../../../node/server/admin/events/event-log.ts';
import { createQuotaWarner } from '../../../../node/server/proposals/quota-warnings.ts';
import { RecordingLog } from '../../../helpers/system/recording-log.ts';

test('the public event list in the web UI omits the path of an exceeded quota', () => {
  const events = new EventLog();
  const warn = createQuotaWarner(systemTimers, events.wrap(new RecordingLog()));
  warn({ path: '/closed/secret', unit: 'count', value: 2, limit: 1, isHard: false });
  assert.match(events.newestFirst()[0]?.text ?? '', /^Quota exceeded: a znode \[/);
});
