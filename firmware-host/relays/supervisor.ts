/** The relays of Picket's own power supervisor, over the link that the host has to it. */
import type { SupervisorLink } from '../serial/supervisor-link.ts';
import { type Relay, RelayError } from './relay.ts';

/** The link stays open when the relay is closed: it is its owner's. */
export function supervisorRelay(link: SupervisorLink, board: number): Relay {
  return {
    name: `the supervisor at ${link.path}, board ${board}`,
    hasTimer: true,
    isOn: async () => {
      const power = link.state?.boards[board - 1];
      if (power !== undefined && link.isHeard) return power.state !== 'off';
      const what =
        power === undefined
          ? 'is silent; see its supply and its cable'
          : 'does not receive from this board; check the wire from TXD and the optocoupler';
      throw new RelayError(`the supervisor at ${link.path} ${what}`);
    },
    on: () => link.on(board),
    off: (forMs) => link.off(board, forMs),
    close: async () => undefined,
  };
}
