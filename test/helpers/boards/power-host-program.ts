/**
 * Runs the host agent's power control as a process that tests can kill or stop. Arguments: `CONFIG
 * BOARD FILE`. BOARD's relay has no timer and no state report, and appends its commands to FILE.
 */
import fs from 'node:fs';
import process from 'node:process';
import { PowerControl } from '../../../firmware-host/host/power/power-control.ts';
import type { Relay } from '../../../firmware-host/relays/relay.ts';
import { loadConfigFile } from '../../../node/common/config/load-config.ts';
import { systemClock } from '../../../node/common/system/system-clock.ts';
import { createEnsembleProbe } from '../../../node/tools/cli/spare/ensemble-probe.ts';
import { TEST_TIMEOUTS } from './power-boards.ts';

const [configFile = '', board = '', file = ''] = process.argv.slice(2);
const { config } = loadConfigFile(configFile);
const record = async (command: string): Promise<void> => fs.appendFileSync(file, `${command}\n`);
const relay: Relay = {
  name: 'a relay on disk',
  hasTimer: false,
  isOn: async () => null,
  on: () => record('on'),
  off: () => record('off'),
  close: async () => undefined,
};
const print = (message: string): unknown => process.stdout.write(`${message}\n`);
const control = new PowerControl(
  {
    config,
    clock: systemClock,
    log: { debug: print, info: print, warn: print, error: print },
    clusterKey: { first: Buffer.from('the key of the power host program') },
    server: {
      message: null,
      send: () => undefined,
      restart: () => true,
      notifyPowerFailure: () => undefined,
      stop: async () => undefined,
    },
  },
  {
    relays: new Map([[Number(board), async () => relay]]),
    ensemble: createEnsembleProbe(config),
    timeouts: TEST_TIMEOUTS,
  },
);
await control.start();
print('the host agent is up');
