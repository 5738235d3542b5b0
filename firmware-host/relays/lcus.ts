/**
 * Driver for the LC-Tech LCUS-1 to LCUS-8, USB relay boards with a CH340. Responses are missing or
 * vary between boards, so the relay state is unknown.
 */
import type { Timers } from '../../node/core/clock.ts';
import type { RelayOutput } from './output.ts';
import { withSerialDevice } from './serial-exchange.ts';

const START = 0xa0;
/** Pause after each command, because the device may drop the next one while it is switching. */
const SETTLE_MS = 100;

export function createLcusOutput(port: string, relay: number, timers: Timers): RelayOutput {
  const device = { port, baudRate: 9600, timers };
  return {
    name: `relay ${relay} of the LCUS at ${port}`,
    hasTimer: false,
    // The state cannot be read. Open the port anyway, so that an unplugged relay causes an error.
    read: () => withSerialDevice(device, async () => null),
    set: async (isOn) => {
      const operation = isOn ? 1 : 0;
      const checksum = (START + relay + operation) & 0xff;
      const command = Uint8Array.of(START, relay, operation, checksum);
      await withSerialDevice(device, async (exchange) => {
        await exchange.send(command);
        await new Promise<void>((resolve) => timers.after(SETTLE_MS, resolve));
      });
    },
  };
}
