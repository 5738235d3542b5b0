/**
 * The behavior and messages of `off` and `cycle` over minutes: the real dispatcher in virtual time,
 * with a fake board, relay and ensemble.
 */
import assert from 'node:assert/strict';
import { beforeEach, describe, it } from 'node:test';
import type { HostContext, LocalServer } from '../../../../firmware-host/host/component.ts';
import { Confirmations } from '../../../../firmware-host/host/power/confirmations.ts';
import { PowerDispatcher } from '../../../../firmware-host/host/power/dispatcher.ts';
import {
  createCommand,
  outcome,
  type PowerAction,
  type PowerCommand,
  type PowerOutcome,
} from '../../../../firmware-host/host/power/protocol.ts';
import { RelayBank } from '../../../../firmware-host/host/power/relay-bank.ts';
import { RemoteAgents } from '../../../../firmware-host/host/power/remote-agents.ts';
import { RestoreScheduler } from '../../../../firmware-host/host/power/restore-scheduler.ts';
import type { BoardProbeResult } from '../../../../firmware-host/host/power/switch-context.ts';
import { POWER_TIMEOUTS, pause } from '../../../../firmware-host/host/power/switch-context.ts';
import type { Relay } from '../../../../firmware-host/relays/relay.ts';
import { loadConfig } from '../../../../node/common/config/load-config.ts';
import { VirtualClock } from '../../../helpers/sim/virtual-time.ts';
import { runIterations } from '../../../helpers/system/processes.ts';
import { RecordingLog } from '../../../helpers/system/recording-log.ts';
import { tempDir } from '../../../helpers/system/temp-dir.ts';

/** The time from power-on until the server responds. */
const BOOT_MS = 1000;
/** ZooKeeper servers take this long to notice that a board is offline. */
const DETECTION_MS = 10_000;
const STEP_MS = 50;
const CYCLE_NOW = { forMs: 5000, isNow: true };
const DEFAULT_CYCLE = { forMs: 5000, isDefaultTime: true };
const KEY = { first: Buffer.from('the key of these boards') };

/** Simulates board 2 and its relay. */
class SwitchedBoard {
  readonly clock = new VirtualClock();
  /** When the relay was switched, and how. */
  readonly switches: (readonly [number, 'on' | 'off'])[] = [];
  incarnation = 1;
  /** How long it keeps responding after a shutdown request. */
  haltsAfterMs = 3000;
  shutDownMs: number | null = null;
  /** The relay refuses to cut the power until then. */
  refusesUntilMs = 0;
  broker: string | null = null;
  /** Its supply keeps it halted through a cut that is shorter than this. */
  private readonly bridgesMs: number;
  private hasPower = true;
  private bootedMs = 0;
  /** When the other servers notice the outage, unless the board is back by then. */
  private detectedAtMs = 0;
  private readonly isInverted: boolean;

  constructor(isInverted = false, isMains = false) {
    this.isInverted = isInverted;
    this.bridgesMs = isMains ? 45_000 : 0;
    this.relay = { ...this.relay, isMains };
  }

  readonly relay: Relay = {
    name: 'the relay of the test',
    hasTimer: false,
    isOn: async () => null,
    on: async () => this.switch('on'),
    off: async () => {
      if (this.clock.nowMs() < this.refusesUntilMs) throw new Error('it is busy');
      this.switch('off');
    },
    close: async () => undefined,
  };

  /** Switches the power, as the relay or a user would. */
  setPower(hasPower: boolean): void {
    if (hasPower === this.hasPower) return;
    this.hasPower = hasPower;
    if (this.shutDownMs !== null && this.bridgesMs > (hasPower ? this.lastCutMs : 0)) return;
    if (!hasPower) this.detectedAtMs = this.clock.nowMs() + DETECTION_MS;
    else this.bootedMs = this.clock.nowMs() + BOOT_MS;
    if (hasPower) this.incarnation += 1;
    this.shutDownMs = null;
  }

  get isUp(): boolean {
    const haltMs = (this.shutDownMs ?? Number.POSITIVE_INFINITY) + this.haltsAfterMs;
    return this.hasPower && this.clock.nowMs() < haltMs;
  }

  get commands(): string[] {
    return this.switches.map(([, state]) => state);
  }

  /** How long the last completed cut took. */
  get lastCutMs(): number {
    const [[cutMs = 0] = [], [restoredMs = 0] = []] = this.switches.slice(-2);
    return restoredMs - cutMs;
  }

  probe(): BoardProbeResult {
    const nowMs = this.clock.nowMs();
    const isResponding = this.hasPower && nowMs >= this.bootedMs && this.shutDownMs === null;
    return { isResponding, isOnline: isResponding || nowMs < this.detectedAtMs, offline: [] };
  }

  private switch(state: 'on' | 'off'): void {
    this.switches.push([this.clock.nowMs(), state]);
    this.setPower((state === 'on') !== this.isInverted);
  }
}

describe('switching a board', () => {
  let directory = '';

  beforeEach(() => {
    directory = tempDir();
  });

  function createDispatcher(board: SwitchedBoard): PowerDispatcher {
    const { clock, relay } = board;
    const log = new RecordingLog();
    const text = `dataDir=${directory}\npicket.trial=true`;
    const { config } = loadConfig(text, { file: 'zoo.cfg', readText: () => undefined });
    const server: LocalServer = {
      message: null,
      send: () => undefined,
      notifyPowerFailure: () => undefined,
      stop: async () => undefined,
      restart: () => false,
    };
    const context: HostContext = { config, clock, log, clusterKey: KEY, server };
    const restore = (): Promise<void> => relay.on();
    const agents = new RemoteAgents({ sid: 1, key: KEY, addresses: new Map(), timers: clock });
    agents.request = async () => {
      board.shutDownMs = clock.nowMs();
      return outcome('done', 'Board 2 is shutting down.');
    };
    return new PowerDispatcher(context, {
      ownSid: 1,
      clock,
      relays: new RelayBank(new Map([[2, async () => relay]])),
      scheduler: new RestoreScheduler({ directory, clock, log, restore }),
      confirmations: new Confirmations(clock),
      ensemble: {
        checkSpare: async () => ({ isSpare: true, text: 'Yes.' }),
        probe: async () => board.probe(),
      },
      agents,
      createLivenessProbe: async () => ({ isReachable: async () => board.isUp }),
      findBrokerOnBoard: async () => board.broker,
      incarnationOf: () => `run ${board.incarnation}`,
      timeouts: POWER_TIMEOUTS,
    });
  }

  /** Starts a command. `end` advances time until it completes. */
  function start(
    dispatcher: PowerDispatcher,
    board: SwitchedBoard,
    action: PowerAction,
    overrides: Partial<PowerCommand> = {},
  ) {
    const outcomes: PowerOutcome[] = [];
    const lines: string[] = [];
    const command = { ...createCommand(action, 2), forMs: 600_000, ...overrides };
    void dispatcher
      .execute(command, 'person', (line) => lines.push(line))
      .then((end) => outcomes.push(end));
    const end = async (): Promise<PowerOutcome> => {
      await advance(board, 300_000, () => outcomes.length > 0);
      assert.ok(outcomes[0] !== undefined, 'the command did not complete');
      return outcomes[0];
    };
    return { lines, end };
  }

  async function advance(
    { clock }: SwitchedBoard,
    ms: number,
    isDone = () => false,
  ): Promise<void> {
    for (let elapsedMs = 0; elapsedMs < ms && !isDone(); elapsedMs += STEP_MS) {
      await runIterations(2);
      clock.time.runFor(STEP_MS);
    }
  }

  /** Runs a command with `--now` to completion. */
  function runNow(action: PowerAction, forMs: number, board: SwitchedBoard): Promise<PowerOutcome> {
    return start(createDispatcher(board), board, action, { forMs, isNow: true }).end();
  }

  it('does not report a wiring error if the board is back before the others notice', async () => {
    const { end, text } = await runNow('off', 5000, new SwitchedBoard());
    assert.deepEqual(
      [end, text],
      ['done', 'Board 2 was off for 5 s. Its power is being restored.'],
    );
  });

  it('does not report a wiring error if the board was plugged in again by hand', async () => {
    const board = new SwitchedBoard();
    void pause(board.clock, 3000).then(() => board.setPower(true));
    const { end, text } = await runNow('off', 600_000, board);
    assert.equal(end, 'done', text);
    assert.match(text, /already has power again: its server has restarted/);
  });

  it('detects an inverted contact, and cancels the restore that would cut the power', async () => {
    const board = new SwitchedBoard(true);
    const { end, text } = await runNow('off', 5000, board);
    assert.equal(end, 'failed');
    assert.match(text, /contact is inverted/);
    board.clock.time.runFor(60_000);
    assert.deepEqual(
      board.switches.map(([, state]) => state),
      ['off'],
    );
    assert.equal(board.incarnation, 1);
  });

  it('counts the time of a cycle from the cut', async () => {
    const board = new SwitchedBoard();
    const { end, text } = await runNow('cycle', 5000, board);
    assert.equal(end, 'done', text);
    const [[cutMs = 0] = [], [restoredMs = 0] = []] = board.switches;
    assert.ok(
      restoredMs - cutMs >= 5000 && restoredMs - cutMs < 5500,
      `off for ${restoredMs - cutMs} ms`,
    );
  });

  it('by default, cycles a mains plug until its supply has discharged', async () => {
    for (const [isMains, isNow, seconds] of [
      [true, false, 60],
      [true, true, 60],
      [false, false, 5],
    ] as const) {
      const board = new SwitchedBoard(false, isMains);
      if (isNow) board.shutDownMs = 0;
      const cycle = start(createDispatcher(board), board, 'cycle', { ...DEFAULT_CYCLE, isNow });
      assert.equal((await cycle.end()).end, 'done');
      assert.deepEqual([board.incarnation, Math.floor(board.lastCutMs / 1000)], [2, seconds]);
    }
  });

  it('obeys --for on a mains plug, and names a longer cut if the board stays halted', async () => {
    const board = new SwitchedBoard(false, true);
    const dispatcher = createDispatcher(board);
    const { text } = await start(dispatcher, board, 'cycle', { forMs: 5000 }).end();
    assert.match(text, /stayed halted, run `picket power cycle 2 --now --for 5m`/);
    assert.ok(board.lastCutMs < 6000);
    const cycle = start(dispatcher, board, 'cycle', { forMs: 300_000, isNow: true });
    await advance(board, 10_000);
    await cycle.end();
    assert.equal(board.incarnation, 2);
  });

  it('delays `on` until the supply has discharged, if the board was shut down', async () => {
    for (const isNow of [false, true]) {
      const board = new SwitchedBoard(false, true);
      const dispatcher = createDispatcher(board);
      await start(dispatcher, board, 'off', { isNow }).end();
      assert.equal((await start(dispatcher, board, 'on').end()).end, 'done');
      assert.deepEqual([board.isUp, board.lastCutMs >= 60_000], [true, !isNow]);
    }
  });

  it('retries the cut of a halted board', async () => {
    const board = new SwitchedBoard();
    board.refusesUntilMs = 25_000;
    const { end, text } = await start(createDispatcher(board), board, 'off').end();
    assert.equal(end, 'done', text);
    assert.deepEqual(board.commands, ['off']);
  });

  it('reports a board that stays halted, with a command that starts it', async () => {
    const board = new SwitchedBoard();
    const dispatcher = createDispatcher(board);
    board.refusesUntilMs = 100_000;
    const { end, text } = await start(dispatcher, board, 'off').end();
    assert.equal(end, 'failed');
    assert.match(text, /^Board 2 has shut down\. .*it is busy.*`picket power cycle 2 --now`/);
    board.refusesUntilMs = 0;
    assert.equal((await start(dispatcher, board, 'cycle', CYCLE_NOW).end()).end, 'done');
    assert.equal(board.incarnation, 2);
  });

  it('cuts the power of a board that halts just before the time limit', async () => {
    const board = new SwitchedBoard();
    board.haltsAfterMs = POWER_TIMEOUTS.shutdownMsMax - 2000;
    await start(createDispatcher(board), board, 'off').end();
    assert.deepEqual(board.commands, ['off']);
  });

  it('does not shut down a board whose relay would refuse, or depends on that board', async () => {
    const [locked, brokerHost] = [new SwitchedBoard(), new SwitchedBoard()];
    locked.relay.checkOff = () => Promise.reject(new Error('it is locked'));
    brokerHost.broker = 'mqtt://board2';
    for (const [board, pattern] of [
      [locked, /^Board 2 was not shut down: it is locked/],
      [brokerHost, /^Board 2 was not shut down: .* mqtt:\/\/board2, which runs on that board/],
    ] as const) {
      assert.match((await start(createDispatcher(board), board, 'off').end()).text, pattern);
      assert.deepEqual([board.shutDownMs, board.commands], [null, []]);
    }
  });

  it('reports progress while a board keeps responding, and lets `on` cancel', async () => {
    const board = new SwitchedBoard();
    const dispatcher = createDispatcher(board);
    board.haltsAfterMs = Number.POSITIVE_INFINITY;
    const off = start(dispatcher, board, 'off');
    await advance(board, 25_000);
    const progress = off.lines.filter((line) => /To cancel, run `picket power on 2`/.test(line));
    assert.equal(progress.length, 2, off.lines.join('\n'));
    assert.match((await start(dispatcher, board, 'off').end()).text, /being switched.* To cancel/);
    assert.equal((await start(dispatcher, board, 'on').end()).end, 'done');
    assert.match((await off.end()).text, /^Canceled: the power was not cut\. .* cycle 2 --now/);
    assert.ok(board.clock.nowMs() < 30_000);
    await advance(board, 1000);
    board.clock.time.runFor(3_600_000);
    assert.deepEqual(board.commands, []);
  });

  it('restarts a board that has already halted when `on` cancels', async () => {
    const board = new SwitchedBoard();
    const dispatcher = createDispatcher(board);
    start(dispatcher, board, 'off');
    await advance(board, 5000);
    const { end, text } = await start(dispatcher, board, 'on').end();
    assert.equal(end, 'done', text);
    assert.deepEqual([board.commands, board.incarnation], [['off', 'on'], 2]);
  });

  it('lets `on` end a long cycle, but not before the board was off for five seconds', async () => {
    const board = new SwitchedBoard();
    const dispatcher = createDispatcher(board);
    board.probe = () => ({ isResponding: board.isUp, isOnline: board.isUp, offline: [] });
    const cycle = start(dispatcher, board, 'cycle', { forMs: 3_600_000, isNow: true });
    await advance(board, 1000);
    assert.equal((await start(dispatcher, board, 'on').end()).end, 'done');
    assert.match((await cycle.end()).text, /^Canceled/);
    const [[cutMs = 0] = [], [restoredMs = 0] = []] = board.switches;
    assert.ok(
      restoredMs - cutMs >= 5000 && restoredMs - cutMs < 6000,
      `off for ${restoredMs - cutMs} ms`,
    );
  });

  it('reports progress while a server does not start, and lets `--now` take over', async () => {
    const board = new SwitchedBoard();
    const dispatcher = createDispatcher(board);
    board.shutDownMs = 0;
    const on = start(dispatcher, board, 'on');
    await advance(board, 15_000);
    assert.match(on.lines.join('\n'), /^After 10 s: waiting for server 2 to start/m);
    assert.equal((await start(dispatcher, board, 'cycle', CYCLE_NOW).end()).end, 'done');
    assert.match((await on.end()).text, /^Canceled/);
  });
});
