/**
 * Ages a server in the ways that its data cannot. Its uptime passes 2^31 ms after a few seconds,
 * and the zxid counter, which every start resets, ends after `ZXIDS_PER_EPOCH` transactions. Keyed
 * session ids and MQTT packet ids, which begin at random, begin just before their ends.
 */
import { type LoadHook, register } from 'node:module';
import { isMainThread } from 'node:worker_threads';

const ZXIDS_PER_EPOCH = 200;
const UPTIME_MS = 2 ** 31 - 5000;

export const load: LoadHook = async (url, context, nextLoad) => {
  const loaded = await nextLoad(url, context);
  if (!(loaded.source instanceof Uint8Array)) return loaded;
  const source = new TextDecoder()
    .decode(loaded.source)
    .replace(/>=\s*COUNTER_MAX\b/g, `>=${ZXIDS_PER_EPOCH}`)
    .replace('randomInt(KEYED_IDS)', 'KEYED_IDS - 1')
    .replace(/Math\.random\(\) ?\* ?65535/g, '65510');
  return { ...loaded, source };
};

if (isMainThread) {
  register(import.meta.url);
  const now = performance.now.bind(performance);
  performance.now = () => UPTIME_MS + now();
}
