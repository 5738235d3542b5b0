/**
 * Runs the host agent's power control as a process that tests can kill or stop. Arguments: `CONFIG
 * BOARD FILE`. BOARD's relay has no timer and no state report, and appends its commands to FILE.
 */
import fs from 'node:fs';
import process from 'node:process';
import { PowerPart } from '../../../firmware-host/host/power/power-part.ts';
import type { Relay } from '../../../firmware-host/relays/relay.ts';
import { ensembleOf } from '../../../node/cli/spare/ensemble-eyes.ts';
import { loadConfigFile } from '../../../node/config/load-config.ts';
import { systemClock } from '../../../node/net/system-clock.ts';
import { TEST_PACES } from './power-boards.ts';

const [configFile = '', board = '', file = ''] = process.argv.slice(2);
const { config } = loadConfigFile(configFile);
const tell = async (word: string): Promise<void> => fs.appendFileSync(file, `${word}\n`);
const relay: Relay = {
  name: 'a relay on disk',
  hasTimer: false,
  isOn: async () => null,
  on: () => tell('on'),
  off: () => tell('off'),
  close: async () => undefined,
};
const say = (message: string): unknown => process.stdout.write(`${message}\n`);
const part = new PowerPart(
  {
    config,
    clock: systemClock,
    log: { debug: say, info: say, warn: say, error: say },
    clusterKey: Buffer.from('the key of the power host program'),
    peer: {
      word: null,
      tell: () => undefined,
      startAgain: () => true,
      powerFails: () => undefined,
      stop: async () => undefined,
    },
  },
  {
    relays: new Map([[Number(board), async () => relay]]),
    ensemble: ensembleOf(config),
    paces: TEST_PACES,
  },
);
await part.start();
say('the host agent is up');
