/** Nothing keeps a closed client in memory. */
import { test } from 'node:test';
import { connect } from '../../../node/client/library/index.ts';
import { PicketEnsemble } from '../../helpers/servers/picket.ts';
import { liveBytes } from '../../helpers/system/live-bytes.ts';
import { until } from '../../helpers/system/processes.ts';

test('a client that has created its chroot is collected', async (t) => {
  const ensemble = await PicketEnsemble.start(1);
  t.after(() => ensemble.stop());
  const useClient = async (): Promise<WeakRef<object>> => {
    const stop = new AbortController();
    const onError = (): void => stop.abort();
    const zk = await connect(`${ensemble.connectString}/chroot`, { onError });
    await zk.create('/first', '', { parents: true, signal: stop.signal });
    await zk.close();
    return new WeakRef(onError);
  };
  const option = await useClient();
  await until('its options to be collected', 10_000, () => {
    liveBytes();
    return option.deref() === undefined;
  });
});
