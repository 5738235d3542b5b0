/**
 * Three servers that run a greenhouse, for screenshots of the web UI: racks, an MQTT bridge, locks,
 * an election, services and steady traffic. The sensors are simulated, which needs root.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { type Client, connect } from '../../../node/client/library/index.ts';
import { MountedBoard, mountedBoardsSkipReason } from '../boards/mounted-board.ts';
import { TestBroker } from '../mqtt/mqtt.ts';
import { claimPorts } from '../net/ports.ts';
import { hostPort } from '../servers/ensemble.ts';
import { type PicketEnsemble, STABLE_LEADER } from '../servers/picket.ts';
import { startRegistries } from './registry.ts';
import { connectAsAna, WEB_UI_CONFIG } from './web-ui.ts';

const BOARDS = [
  { celsius: 47, domains: 'rack=shed,power=ups1' },
  { celsius: 53, domains: 'rack=garage,power=ups2' },
  { celsius: 59, domains: 'rack=attic,power=ups3' },
];
const SENSORS = Array.from({ length: 12 }, (_, i) => `/greenhouse/sensors/bed-${i + 1}`);
const SETTINGS = {
  '/greenhouse/heating': '{"target":21,"night":16,"mode":"auto"}',
  '/greenhouse/lamps': 'on',
  '/greenhouse/watering/schedule': '{"at":["06:30","19:00"],"litres":12}',
  '/config/log-level': 'info',
};
const WORKERS = 9;
const STEP_MS = 200;

export class BusyEnsemble {
  readonly ensemble: PicketEnsemble;
  readonly broker: TestBroker;
  readonly boards: readonly MountedBoard[];
  private readonly adminPorts: readonly number[];
  private readonly clients: Client[] = [];
  private readonly stopping = new AbortController();

  /** The user `ana` can log in. */
  static async start(): Promise<BusyEnsemble> {
    const missing = mountedBoardsSkipReason();
    if (missing !== undefined) throw new Error(missing);
    const broker = await TestBroker.start();
    const boards = BOARDS.map(({ celsius }) => {
      const board = new MountedBoard();
      board.setTemperature(celsius);
      return board;
    });
    const adminPorts = await claimPorts(BOARDS.length);
    const { ensemble, registryOf } = await startRegistries(BOARDS.length, {
      config: [
        ...WEB_UI_CONFIG.filter((line) => !line.startsWith('admin.serverPort')),
        ...STABLE_LEADER,
        ...BOARDS.map(({ domains }, i) => `picket.domain.${i + 1}=${domains}`),
        `picket.mqtt.url=${broker.url}`,
      ],
      configOf: (sid) => [`admin.serverPort=${adminPorts[sid - 1]}`],
      commandPrefix: (sid) => boards[sid - 1]?.commandPrefix ?? [],
      tickTimeMs: 2000,
      nodeFlags: [],
    });
    const busy = new BusyEnsemble(ensemble, broker, boards, adminPorts);
    try {
      await (await connectAsAna(ensemble)).close();
      await registryOf(1).put('/ISoS/Greenhouse/Climate/Forecast', { about: 'Weather forecast' });
      await busy.startClients();
    } catch (error) {
      await busy.stop();
      throw error;
    }
    return busy;
  }

  private constructor(
    ensemble: PicketEnsemble,
    broker: TestBroker,
    boards: readonly MountedBoard[],
    adminPorts: readonly number[],
  ) {
    this.ensemble = ensemble;
    this.broker = broker;
    this.boards = boards;
    this.adminPorts = adminPorts;
  }

  urlOf(sid: number): string {
    return `http://board.test:${this.adminPorts[sid - 1]}/`;
  }

  /** Clients do not move back to a server that has returned. */
  async addClients(sid: number): Promise<void> {
    for (let i = 0; i < WORKERS / BOARDS.length; i += 1) {
      await this.startWorker(WORKERS + i * BOARDS.length + sid - 1);
    }
  }

  async stop(): Promise<void> {
    this.stopping.abort();
    await this.ensemble.stop();
    await Promise.allSettled([...this.clients.map((it) => it.close()), this.broker.stop()]);
    for (const board of this.boards) board.remove();
  }

  private async startClients(): Promise<void> {
    const first = await this.connect(0);
    for (const [path, text] of Object.entries(SETTINGS)) await first.node(path).set(text);
    for (const path of SENSORS) await first.node(path).set('{}');
    for (let job = 1; job <= 14; job += 1) {
      const data = JSON.stringify({ water: `bed-${job % 12 || 12}`, litres: 2 + (job % 5) });
      await first.create('/queues/jobs/job-', data, { sequential: true, parents: true });
    }
    for (let index = 0; index < WORKERS; index += 1) await this.startWorker(index);
    this.repeat((seconds) => {
      for (const [i, { celsius }] of BOARDS.entries()) {
        this.boards[i]?.setTemperature(celsius + 2.5 * Math.sin(seconds / (19 + 6 * i) + 2 * i));
      }
    });
  }

  private async startWorker(index: number): Promise<void> {
    const client = await this.connect(index);
    const id = `worker-${index + 1}`;
    const { signal } = this.stopping;
    await client.join('/workers', id, '{"state":"ready"}');
    if (index % 2 === 0) await client.cache('/greenhouse/watering');
    if (index < 3) {
      const details = { address: `10.0.0.${21 + index}`, port: 8000, metadata: { version: '1.4' } };
      await client.register('Forecast', details, { id, basePath: '/ISoS/Greenhouse/Climate' });
    }
    // The first contender keeps the lock, and the others wait until the end.
    const acquired =
      index < 3
        ? client.lead('/elections/scheduler', { id, signal })
        : client.lock(index < 7 ? '/locks/pump' : '/locks/vents', { id, signal });
    acquired.catch(() => undefined);
    this.repeat(async (seconds) => {
      const wave = 1.4 + Math.sin(seconds / 11) * 0.5 + Math.sin(seconds / 37) * 0.7;
      const pick = (): string => SENSORS[Math.floor(Math.random() * SENSORS.length)] ?? '';
      const times = (mean: number): unknown[] => [...Array(Math.floor(mean + Math.random()))];
      const celsius = Math.round(190 + 40 * Math.random()) / 10;
      await Promise.all([
        ...times(wave).map(() => client.set(pick(), JSON.stringify({ celsius, moisture: 41 }))),
        ...times(6 + 3 * Math.sin(seconds / 17 + 1)).map(() => client.get(pick())),
      ]);
    });
  }

  /** Spreads the clients over the servers. Each moves to another when its server fails. */
  private async connect(index: number): Promise<Client> {
    const { servers, connectString } = this.ensemble;
    const wanted = hostPort(this.ensemble.server(1 + (index % servers.length)));
    for (;;) {
      const client = await connect(connectString, { onError: () => undefined });
      if (client.server === wanted) {
        this.clients.push(client);
        return client;
      }
      await client.close();
    }
  }

  /** Failures are expected, because the caller stops servers. */
  private repeat(step: (seconds: number) => unknown): void {
    void (async () => {
      while (!this.stopping.signal.aborted) {
        await Promise.allSettled([step(performance.now() / 1000), delay(STEP_MS)]);
      }
    })();
  }
}
