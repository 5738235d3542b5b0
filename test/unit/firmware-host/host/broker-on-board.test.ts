/** Which relays depend on an MQTT broker on the board that they switch. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { findBrokerOnBoard } from '../../../../firmware-host/host/power/power-control.ts';
import { loadConfig } from '../../../../node/common/config/load-config.ts';

const ADDRESSES = new Map([
  ['board2', ['10.0.0.2', 'fd00::2']],
  ['broker', ['10.0.0.2']],
]);

function find(line: string, board = 'board2'): Promise<string | null> {
  const servers = ['server.1=board1:2888:3888', `server.2=${board}:2889:3889`];
  const text = ['dataDir=/data', ...servers, `picket.power.2=${line}`].join('\n');
  const { config } = loadConfig(text, { file: 'zoo.cfg', readText: () => '1' });
  return findBrokerOnBoard(config, 2, { lookUp: async (name) => ADDRESSES.get(name) ?? [name] });
}

it('recognizes the board under another name or by its address', async () => {
  for (const url of ['mqtt://board2', 'mqtt://broker:1884', 'mqtt://[fd00::2]']) {
    assert.equal(await find(`tasmota,topic=plug,broker=${url}`), url);
  }
});

it('finds no dependency with a broker elsewhere or on loopback, or with HTTP', async () => {
  assert.equal(await find('tasmota,topic=plug,broker=mqtt://board1'), null);
  assert.equal(await find('tasmota,topic=plug,broker=mqtt://127.0.0.1', '127.0.0.1'), null);
  assert.equal(await find('shelly,url=http://10.0.0.15'), null);
});
