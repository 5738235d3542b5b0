/** Creates the relay driver for a `picket.power.N` line. */
import type { Contact, PowerSwitchConfig } from '../../node/common/config/keys/power-line.ts';
import type { Timers } from '../../node/core/clock.ts';
import type { SupervisorLink } from '../serial/supervisor-link.ts';
import { createDevantechOutput } from './devantech.ts';
import { createLcusOutput } from './lcus.ts';
import { createNetworkDevice } from './network-device.ts';
import { createNumatoOutput } from './numato.ts';
import { createRelay, type RelayOutput } from './output.ts';
import { type Relay, RelayError } from './relay.ts';
import { createShellyOutput } from './shelly.ts';
import { createShelly1Output } from './shelly-1.ts';
import { createSupervisorRelay } from './supervisor.ts';
import { createTasmotaOutput } from './tasmota.ts';

export interface RelayContext {
  readonly timers: Timers;
  /** The open serial link to the supervisor, or null. Only one process can hold it at a time. */
  readonly supervisor: SupervisorLink | null;
}

/** Does not switch or probe the device. Rejects with a RelayError. */
export async function openRelay(line: PowerSwitchConfig, context: RelayContext): Promise<Relay> {
  const { timers, supervisor } = context;
  switch (line.driver) {
    case 'supervisor':
      if (supervisor !== null) return createSupervisorRelay(supervisor, line.board);
      throw new RelayError('only the host agent can connect to the supervisor; start picket host');
    case 'lcus':
      return createRelay(createLcusOutput(line.port, line.relay, timers), line.contact);
    case 'numato':
      return createRelay(createNumatoOutput(line.port, line.relay, timers), line.contact);
    case 'devantech':
      return createRelay(createDevantechOutput(line.port, line.relay, timers), line.contact);
    case 'tasmota': {
      const device = createNetworkDevice(line.access, timers);
      return createPlug(createTasmotaOutput(device, line.relay), line.contact);
    }
    case 'shelly': {
      const device = createNetworkDevice(line.access, timers);
      const output = line.generation === 1 ? createShelly1Output : createShellyOutput;
      return createPlug(output(device, line.relay), line.contact);
    }
  }
}

/** A plug has no normally closed contact. A network device with one is a relay in the 5 V line. */
function createPlug(output: RelayOutput, contact: Contact): Relay {
  return { ...createRelay(output, contact), isMains: contact === 'no' };
}
