/**
 * Three boards on loopback: real servers, each with a host agent for power control. Host agent N
 * uses the address 127.0.0.N, so that all share one port, as on real boards. Shutting a board down
 * removes a file that represents its running kernel.
 */
import fs from 'node:fs';
import path from 'node:path';
import type { HostContext, LocalServer } from '../../../firmware-host/host/component.ts';
import { PowerControl } from '../../../firmware-host/host/power/power-control.ts';
import type { RelayOpeners } from '../../../firmware-host/host/power/relay-bank.ts';
import type { PowerTimeouts } from '../../../firmware-host/host/power/switch-context.ts';
import type { Relay } from '../../../firmware-host/relays/relay.ts';
import { loadConfigFile } from '../../../node/common/config/load-config.ts';
import { systemClock } from '../../../node/common/system/system-clock.ts';
import type { Clock } from '../../../node/core/clock.ts';
import {
  type PowerCliAction,
  type PowerCommandOptions,
  runPower,
} from '../../../node/tools/cli/power/power-command.ts';
import { createEnsembleProbe } from '../../../node/tools/cli/spare/ensemble-probe.ts';
import { runPicket } from '../commands/run-picket.ts';
import { claimPorts } from '../net/ports.ts';
import { PicketEnsemble, STABLE_LEADER } from '../servers/picket.ts';
import type { ServerExit } from '../servers/server-home.ts';
import { RecordingLog } from '../system/recording-log.ts';
import type { Plug } from './plug-relay.ts';

export const KEY = { first: Buffer.from('a key that only these boards have') };

export const TEST_TIMEOUTS: Partial<PowerTimeouts> = {
  pollMs: 50,
  haltMs: 100,
  shutdownMsMax: 4000,
  detectionMsMax: 4000,
  startMsMax: 60_000,
};

export interface HostOptions {
  readonly relays?: ReadonlyMap<number, Relay>;
  readonly key?: HostContext['clusterKey'];
  readonly timeouts?: Partial<PowerTimeouts>;
  readonly clock?: Clock;
  /** If true, the agent's shutdown command succeeds, but the board does not halt. */
  readonly keepsRunning?: boolean;
}

/** For tests that spend nearly all of their time waiting for timers. */
export const FAST_CLOCK: Clock = {
  ...systemClock,
  nowMs: () => SPEEDUP * systemClock.nowMs(),
  after: (delayMs, action) => systemClock.after(delayMs / SPEEDUP, action),
};
const SPEEDUP = 5;

export class PowerBoards {
  readonly ensemble: PicketEnsemble;
  readonly log = new RecordingLog();
  private readonly port: number;
  private readonly controls = new Map<number, PowerControl>();

  static async start(): Promise<PowerBoards> {
    const config = [...STABLE_LEADER, 'picket.trial=true'];
    const ensemble = await PicketEnsemble.start(3, { clientAddresses: true, config });
    const [port = 0] = await claimPorts(1);
    return new PowerBoards(ensemble, port);
  }

  private constructor(ensemble: PicketEnsemble, port: number) {
    this.ensemble = ensemble;
    this.port = port;
    for (const { sid, dir } of ensemble.servers) {
      const text = fs.readFileSync(path.join(dir, 'zoo.cfg'), 'utf8');
      const rewritten = text.replace(/^(server\.(\d)=)127\.0\.0\.1/gm, '$1127.0.0.$2');
      const own = [`picket.host.port=${port}`, `picket.host.poweroff=rm ${this.kernelFileOf(sid)}`];
      fs.writeFileSync(this.configOf(sid), `${rewritten}${own.join('\n')}\n`);
      fs.writeFileSync(this.kernelFileOf(sid), '');
    }
  }

  configOf(sid: number): string {
    return path.join(this.ensemble.server(sid).dir, 'host.cfg');
  }

  /** The file that exists while the board runs. */
  kernelFileOf(sid: number): string {
    return path.join(this.ensemble.server(sid).dir, 'runs');
  }

  /** The load on a board's relay: its kernel and its server. */
  plugOf(sid: number): Plug {
    return {
      unplug: async () => {
        fs.rmSync(this.kernelFileOf(sid), { force: true });
        await this.ensemble.kill(sid);
      },
      plugIn: async () => {
        fs.writeFileSync(this.kernelFileOf(sid), '');
        if (this.ensemble.pid(sid) === undefined) await this.ensemble.restart(sid, false);
      },
    };
  }

  async startHost(sid: number, options: HostOptions = {}): Promise<PowerControl> {
    const { config: baseConfig } = loadConfigFile(this.configOf(sid));
    const config = options.keepsRunning
      ? { ...baseConfig, host: { ...baseConfig.host, poweroff: ['true'] } }
      : baseConfig;
    const relays: RelayOpeners = new Map(
      [...(options.relays ?? [])].map(([board, relay]) => [board, async () => relay]),
    );
    const server: LocalServer = {
      message: null,
      send: () => undefined,
      notifyPowerFailure: () => undefined,
      stop: () => this.ensemble.kill(sid, 'SIGTERM'),
      restart: () => false,
    };
    const clusterKey = 'key' in options ? options.key : KEY;
    const clock = options.clock ?? systemClock;
    const context: HostContext = { config, clock, log: this.log, clusterKey, server };
    const control = new PowerControl(context, {
      relays,
      ensemble: createEnsembleProbe(config),
      createLivenessProbe: async (board) => ({
        isReachable: async () => fs.existsSync(this.kernelFileOf(board)),
      }),
      timeouts: { ...TEST_TIMEOUTS, ...options.timeouts },
    });
    await control.start();
    this.controls.set(sid, control);
    return control;
  }

  /** Runs `picket power …` as a separate process on the board of server `sid`. */
  async runCli(sid: number, ...args: readonly (string | number)[]): Promise<ServerExit> {
    return await runPicketPower(this.configOf(sid), ...args);
  }

  /** Like `runCli`, but in-process, which saves the startup time. */
  async power(
    sid: number,
    action: PowerCliAction,
    board?: number,
    options: Partial<PowerCommandOptions> = {},
  ): Promise<ServerExit> {
    let output = '';
    const print = (chunk: string): void => {
      output += chunk;
    };
    const commandOptions = { config: this.configOf(sid), now: false, json: false, ...options };
    const code = await runPower(action, board?.toString(), commandOptions, {
      print,
      printError: print,
    });
    return { code, output };
  }

  async stopHosts(): Promise<void> {
    for (const control of this.controls.values()) await control.stop();
    this.controls.clear();
  }

  async stop(): Promise<void> {
    await this.stopHosts();
    await this.ensemble.stop();
  }

  get hostPort(): number {
    return this.port;
  }
}

export function runPicketPower(config: string, ...args: readonly (string | number)[]) {
  return runPicket(['power', ...args.map(String), '--config', config]);
}
