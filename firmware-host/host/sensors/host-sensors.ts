/**
 * The host agent's sensors: firmware readings, the UPS state and the hardware description, all of
 * which need a subprocess or another service. The server evaluates the readings. The host agent
 * acts by itself only on an imminent power failure, when seconds matter.
 */

import { readBoardModel } from '../../../node/common/signals/board-model.ts';
import { mayHalt } from '../../../node/common/signals/fault-rules.ts';
import { readFirmware } from '../../../node/common/signals/sources/firmware.ts';
import {
  type RunProgram,
  VCGENCMD_INTERVAL_MS,
} from '../../../node/common/signals/sources/vcgencmd.ts';
import type { BoardFacts } from '../../../node/core/boards/board-facts.ts';
import type { Cancel } from '../../../node/core/clock.ts';
import type { HostComponent, HostContext } from '../component.ts';
import { runProgram } from './run-program.ts';
import { SupplySensor } from './supply-sensor.ts';

/** Matches the interval at which a server polls a UPS that has a kernel driver. */
const SUPPLY_INTERVAL_MS = 2000;
const HARDWARE_INTERVAL_MS = 3_600_000;

export interface HostSensorsOptions {
  /** The directory that contains the board's `sys` and `proc`. */
  readonly root?: string;
  readonly run?: RunProgram;
  readonly readHardwareInfo: () => Promise<BoardFacts>;
}

export class HostSensors implements HostComponent {
  private readonly context: HostContext;
  private readonly options: Required<HostSensorsOptions>;
  private readonly supply: SupplySensor | null;
  private readonly pendingTimers = new Set<Cancel>();
  private hardwareInfo: BoardFacts = {};
  private isStopped = false;

  constructor(context: HostContext, options: HostSensorsOptions) {
    this.context = context;
    this.options = { root: '/', run: runProgram, ...options };
    const { config, clock: timers, log, server } = context;
    const { supplies } = config;
    const hasSupply = supplies.ups !== undefined || supplies.mainsLost !== undefined;
    this.supply = hasSupply
      ? new SupplySensor({
          ...{ supplies, timers, log, run: this.options.run },
          report: (readings) => server.send({ type: 'readings', readings }),
          onPowerFailure: (reason) => {
            if (mayHalt(config.faults, 'battery')) server.notifyPowerFailure(reason);
          },
        })
      : null;
  }

  async start(): Promise<void> {
    const { supply } = this;
    if (supply !== null) {
      await supply.start();
      this.repeat(SUPPLY_INTERVAL_MS, () => supply.poll());
    }
    const { server } = this.context;
    const model = await readBoardModel(this.options.root);
    this.repeat(VCGENCMD_INTERVAL_MS, async () => {
      server.send({ type: 'readings', readings: await readFirmware(model, this.options.run) });
      // Resend the hardware description (`facts`): the server may have restarted.
      server.send({ type: 'facts', facts: { ...this.hardwareInfo } });
    });
    this.repeat(HARDWARE_INTERVAL_MS, () => this.refreshHardwareInfo());
  }

  async stop(): Promise<void> {
    this.isStopped = true;
    for (const cancel of this.pendingTimers) cancel();
    this.supply?.stop();
  }

  private async refreshHardwareInfo(): Promise<void> {
    try {
      this.hardwareInfo = await this.options.readHardwareInfo();
    } catch (error) {
      this.context.log.info(`cannot read the board's hardware description: ${error}`);
    }
    this.context.server.send({ type: 'facts', facts: { ...this.hardwareInfo } });
  }

  /** Polls immediately, and then `intervalMs` after each poll completes. */
  private repeat(intervalMs: number, poll: () => Promise<void>): void {
    const pollAndReschedule = async (): Promise<void> => {
      await poll();
      if (this.isStopped) return;
      const cancel = this.context.clock.after(intervalMs, () => {
        this.pendingTimers.delete(cancel);
        void pollAndReschedule();
      });
      this.pendingTimers.add(cancel);
    };
    if (!this.isStopped) void pollAndReschedule();
  }
}
