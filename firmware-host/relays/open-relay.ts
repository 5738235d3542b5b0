/** Creates the relay driver for a `picket.power.N` line. */
import type { PowerLine } from '../../node/config/keys/power-line.ts';
import type { Timers } from '../../node/core/clock.ts';
import type { SupervisorLink } from '../serial/supervisor-link.ts';
import { devantechOutput } from './devantech.ts';
import { lcusOutput } from './lcus.ts';
import { networkDevice } from './network-device.ts';
import { numatoOutput } from './numato.ts';
import { relayOf } from './output.ts';
import { type Relay, RelayError } from './relay.ts';
import { shellyOutput } from './shelly.ts';
import { shelly1Output } from './shelly-1.ts';
import { supervisorRelay } from './supervisor.ts';
import { tasmotaOutput } from './tasmota.ts';

export interface RelayContext {
  readonly timers: Timers;
  /** A started link, or null if this process has none. Only one process can hold it at a time. */
  readonly supervisor: SupervisorLink | null;
}

/** Does not switch or probe the device. Rejects with a RelayError. */
export async function openRelay(line: PowerLine, context: RelayContext): Promise<Relay> {
  const { timers, supervisor } = context;
  switch (line.driver) {
    case 'supervisor':
      if (supervisor !== null) return supervisorRelay(supervisor, line.board);
      throw new RelayError('only the host agent can connect to the supervisor; start picket host');
    case 'lcus':
      return relayOf(lcusOutput(line.port, line.relay, timers), line.contact);
    case 'numato':
      return relayOf(numatoOutput(line.port, line.relay, timers), line.contact);
    case 'devantech':
      return relayOf(devantechOutput(line.port, line.relay, timers), line.contact);
    case 'tasmota': {
      const device = networkDevice(line.access, timers);
      return relayOf(tasmotaOutput(device, line.relay), line.contact);
    }
    case 'shelly': {
      const device = networkDevice(line.access, timers);
      const output = line.generation === 1 ? shelly1Output : shellyOutput;
      return relayOf(output(device, line.relay), line.contact);
    }
  }
}
