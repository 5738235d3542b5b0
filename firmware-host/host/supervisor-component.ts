/** Sends a board's dying gasp as soon as the supervisor reports that its 5 V rail has dropped. */
import { SupervisorLink } from '../serial/supervisor-link.ts';
import type { Announcer } from './announcer.ts';
import type { HostComponent, HostContext } from './component.ts';

export class SupervisorComponent implements HostComponent {
  /** Shared with the relays, because only one process can hold the port. Null if there is none. */
  readonly link: SupervisorLink | null;

  constructor(
    { config, clock: timers, log }: Pick<HostContext, 'config' | 'clock' | 'log'>,
    announcer: Pick<Announcer, 'announcePowerLoss'>,
  ) {
    const { sid, supervisorPort: path, power } = config;
    const sidsByBoard = new Map<number, number>();
    for (const [server, line] of power) {
      if (line.driver === 'supervisor') sidsByBoard.set(line.board, server);
    }
    const onPowerLoss = (board: number): void => {
      const server = sidsByBoard.get(board);
      if (server !== undefined) announcer.announcePowerLoss(server, 'its board lost power');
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
