/** Sends a server's dying gasp as soon as the supervisor reports that its board has lost 5 V. */
import { SupervisorLink } from '../serial/supervisor-link.ts';
import type { Announcer } from './announcer.ts';
import type { HostComponent, HostContext } from './component.ts';
import type { Wiring } from './wiring.ts';

export class SupervisorComponent implements HostComponent {
  /** Null without a supervisor. The relays share it, because the serial port is exclusive. */
  readonly link: SupervisorLink | null;

  constructor(
    { config, clock: timers, log }: Pick<HostContext, 'config' | 'clock' | 'log'>,
    announcer: Pick<Announcer, 'announcePowerLoss'>,
    wiring: Pick<Wiring, 'findProblem'>,
  ) {
    const { sid, supervisorPort: path } = config;
    const onPowerLoss = (board: number): void => {
      for (const [server, line] of config.power) {
        if (line.driver !== 'supervisor' || line.board !== board) continue;
        // Send no dying gasp for a server that has moved to another board: it is still running.
        const problem = wiring.findProblem(server);
        if (problem === null) announcer.announcePowerLoss(server, 'its board lost power');
        else log.warn(`the supervisor's board ${board} lost power; ${problem}`);
      }
    };
    this.link =
      path === undefined ? null : new SupervisorLink({ path, sid, timers, log, onPowerLoss });
  }

  async start(): Promise<void> {
    this.link?.start();
  }

  async stop(): Promise<void> {
    await this.link?.close();
  }
}
