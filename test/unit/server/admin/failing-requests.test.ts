import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PrometheusPort } from '../../../../node/server/admin/prometheus.ts';
import { LEADER } from '../../../helpers/admin/server-view.ts';
import { RecordingLog } from '../../../helpers/system/recording-log.ts';

test('a scrape that cannot read the view gets status 500, and the next one works', async (t) => {
  const log = new RecordingLog();
  let isFailing = true;
  const view = () => {
    if (isFailing) throw new Error('EMFILE: too many open files');
    return LEADER;
  };
  const port = new PrometheusPort({
    host: '127.0.0.1',
    port: 0,
    hasProcessMetrics: false,
    view,
    log,
  });
  await port.start();
  t.after(() => port.close());
  const url = `http://127.0.0.1:${port.port}/metrics`;
  assert.equal((await fetch(url, { signal: AbortSignal.timeout(20_000) })).status, 500);
  assert.equal(log.count(/cannot collect the metrics/), 1);
  isFailing = false;
  assert.match(await (await fetch(url)).text(), /znode_count/);
});
