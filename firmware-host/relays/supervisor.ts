/** Driver for the relays of Picket's power supervisor, using the host agent's serial link. */
import type { SupervisorLink } from '../serial/supervisor-link.ts';
import { type Relay, RelayError } from './relay.ts';

/** Closing the relay does not close the link, which belongs to the caller. */
export function createSupervisorRelay(link: SupervisorLink, board: number): Relay {
  return {
    name: `the supervisor at ${link.path}, board ${board}`,
    hasTimer: true,
    isOn: async () => {
      const power = link.state?.boards[board - 1];
      if (power !== undefined && link.canReachSupervisor) return power.state !== 'off';
      const problem =
        power === undefined
          ? 'does not respond; check its power supply and cable'
          : 'receives no data from this board; check the wire from TXD and the optocoupler';
      throw new RelayError(`the supervisor at ${link.path} ${problem}`);
    },
    on: () => link.on(board),
    off: (forMs) => link.off(board, forMs),
    close: async () => undefined,
  };
}
