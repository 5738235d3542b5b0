/** Injects the faults of a plan, and heals each one when its time is up. */

import type { Input } from '../../node/core/zab/inputs.ts';
import type { Output } from '../../node/core/zab/outputs.ts';
import type { SimDisk } from '../helpers/storage/sim-disk.ts';
import type { ApplicationFaults } from './applications/faults.ts';
import type { Checker } from './checkers/checker.ts';
import type { SimEnsemble } from './ensemble.ts';
import type { LinkFault } from './link-faults.ts';
import { faultName, type Plan, type Target, type TimedFault } from './plan.ts';
import type { Strike } from './reconfig-faults.ts';
import { Reconfigurer } from './reconfigurer.ts';
import { injectRelapse } from './relapse.ts';
import { SelfCareFaults } from './self-care/faults.ts';
import { injectSlowFault } from './slow-faults.ts';
import { injectBitRot } from './world/bit-rot.ts';
import type { SimBoard } from './world/sim-board.ts';
import type { SimClient } from './world/sim-client.ts';
import { ROOM_CELSIUS } from './world/sim-sensors.ts';

export const SLOW = { delayMaxMs: 300, lateOneIn: 10, lateMaxMs: 3000 };

export class Nemesis implements Checker {
  /** Number of injected faults, by kind. */
  readonly counts = new Map<string, number>();
  /** The foreign SD cards, indexed by sid - 1. The list is empty unless the plan needs them. */
  foreignCards: readonly SimDisk[] = [];
  /** Null unless the plan has applications. */
  applicationFaults: ApplicationFaults | null = null;
  /** Null unless the plan reconfigures. */
  readonly reconfigurer: Reconfigurer | null;
  private readonly selfCare: SelfCareFaults;
  private idSteps = 0;
  private readonly ensemble: SimEnsemble;
  private readonly plan: Plan;
  private readonly clients: readonly SimClient[];
  private readonly slowFaultHeals: (() => void)[] = [];
  private isStopped = false;

  constructor(ensemble: SimEnsemble, plan: Plan, clients: readonly SimClient[]) {
    this.ensemble = ensemble;
    this.plan = plan;
    this.clients = clients;
    this.selfCare = new SelfCareFaults(ensemble);
    this.reconfigurer =
      plan.reconfig === undefined ? null : new Reconfigurer(ensemble, plan, plan.reconfig);
    for (const fault of plan.faults) {
      if (fault.afterIdStep === undefined)
        ensemble.time.at(fault.atMs, () => this.startFault(fault));
    }
  }

  /** Counts the steps of the ensemble id agreement: a board starts or finishes storing the id. */
  onZabStep(_board: SimBoard, input: Input, outputs: readonly Output[]): void {
    if (input.type !== 'idStored' && !outputs.some(({ type }) => type === 'storeId')) return;
    const { time } = this.ensemble;
    this.idSteps += 1;
    for (const fault of this.plan.faults) {
      if (fault.afterIdStep === this.idSteps)
        time.at(time.nowMs + fault.atMs, () => this.startFault(fault));
    }
  }

  /** Heals all faults. */
  end(): void {
    this.isStopped = true;
    this.reconfigurer?.end();
    this.applicationFaults?.end();
    const { network, boards, broker, falseGasps, hosts, operator } = this.ensemble;
    if (broker !== null) broker.breaksConnections = false;
    network.settings = this.plan;
    this.ensemble.linkFaults.end();
    for (const heal of this.slowFaultHeals) heal();
    network.healAll();
    falseGasps.end();
    this.selfCare.end();
    for (const board of boards) {
      board.returnOwnCard();
      board.setTemperature(ROOM_CELSIUS);
      board.setLowVoltage(false);
      board.sensors.restoreMains();
      // Past undervoltage would go on halting these servers in turn for several minutes.
      if (this.plan.voters?.replacementMs !== undefined) {
        board.sensors.processStarted();
        board.faults.clear();
      }
      board.drive.heal(this.plan.repair?.isEnabled);
      board.driftClock(1);
      board.thaw();
      board.start();
    }
    if (this.plan.faults.some(({ kind }) => kind === 'relist')) operator.end();
    hosts?.heal();
  }

  private startFault(fault: TimedFault): void {
    if (this.isStopped) return;
    const undo = this.inject(fault);
    if (undo === null) return;
    const name = faultName(fault);
    this.counts.set(name, (this.counts.get(name) ?? 0) + 1);
    const { time } = this.ensemble;
    time.at(time.nowMs + fault.forMs, () => {
      if (!this.isStopped) undo();
    });
  }

  /** Returns the function that heals the fault, or null if it has no target. */
  private inject(fault: TimedFault): (() => void) | null {
    const { network, boards, log, hosts } = this.ensemble;
    switch (fault.kind) {
      case 'application':
        return this.applicationFaults?.inject(fault, fault.forMs) ?? null;
      case 'powerCutAll':
        for (const board of boards) board.cutPower();
        return () => {
          for (const board of boards) board.start();
        };
      case 'slow':
        log.note(0, 'the network is slow');
        network.settings = SLOW;
        return () => {
          network.settings = this.plan;
        };
      case 'heatAll':
        for (const board of boards) board.setTemperature(fault.celsius);
        return () => {
          for (const board of boards) board.setTemperature(ROOM_CELSIUS);
        };
      case 'upsAll':
        log.note(0, `the UPS of all boards reports ${fault.status} at ${fault.percent} %`);
        for (const { sensors } of boards) sensors.ups = fault;
        return () => {
          for (const { sensors } of boards) sensors.restoreMains();
        };
      case 'moveClients':
        log.note(0, 'clients move');
        for (const client of this.clients) client.forceReconnect();
        return () => undefined;
      case 'cable':
        log.note(0, `supervisor cable: ${fault.how}`);
        return hosts?.injectCableFault(fault.index, fault.how) ?? null;
      case 'supervisor':
        log.note(0, `the supervisor ${fault.how}`);
        return hosts?.injectSupervisorFault(fault.how) ?? null;
      case 'fell':
        return this.failLeader(fault.how);
      case 'freezeLeader':
      case 'freezeFollower':
      case 'outage':
      case 'routerRestart':
      case 'blockPort':
      case 'clone':
        return this.ensemble.linkFaults.begin(fault, fault.forMs) ? () => undefined : null;
      case 'jitter':
      case 'bandwidth':
      case 'pauses':
      case 'uplink':
      case 'busyCards':
      case 'slowCards': {
        const heal = injectSlowFault(this.ensemble, fault, fault.forMs);
        this.slowFaultHeals.push(heal);
        return heal;
      }
      case 'reconnectStorm':
        return this.injectReconnectStorm(fault.rounds, fault.forMs);
      case 'relist':
        return this.ensemble.operator.toggleVoter(fault.sid) ? () => undefined : null;
      case 'reconfig':
        this.reconfigurer?.request(fault, (board) => this.strike(fault, board));
        return () => undefined;
      case 'duringSwap':
        this.reconfigurer?.arm(fault.strike, (board) => this.strike(fault, board));
        return () => undefined;
      case 'wipeObservers':
        return this.selfCare.wipeObservers();
      case 'newFile':
        return this.reconfigurer?.rewriteFile(fault.sid) === true ? () => undefined : null;
      case 'relapse':
        return injectRelapse(this.ensemble, this.voters, fault.how);
      case 'observerAway':
        return this.takeObserverOffline(fault.index, fault.returnsEmpty);
      default: {
        const board = this.find(fault.target);
        return board === undefined ? null : this.injectOnBoard(fault, board);
      }
    }
  }

  private injectOnBoard(
    fault: Exclude<Extract<TimedFault, { target: Target }>, { kind: LinkFault['kind'] }>,
    board: SimBoard,
  ): (() => void) | null {
    const { network, log } = this.ensemble;
    const start = (): void => board.start();
    // The checkers do not track a foreign SD card, so inject no other fault into that board.
    if (board.hasForeignCard) return null;
    switch (fault.kind) {
      case 'kill':
        board.kill();
        return start;
      case 'powerCut':
        board.cutPower();
        return start;
      case 'stop':
        board.stop();
        return start;
      case 'failStop':
        board.failStop();
        return start;
      case 'handOver':
        board.transferLeadership();
        return () => undefined;
      case 'hang':
        board.freeze();
        return () => board.thaw();
      case 'busy':
        board.freeze(true);
        return () => board.thaw();
      case 'host':
        log.note(board.sid, `host agent ${fault.how}`);
        return this.ensemble.hosts?.injectAgentFault(board, fault.how) ?? null;
      case 'stall':
        log.note(board.sid, `disk stalls for ${fault.forMs} ms`);
        board.drive.stall(fault.forMs);
        return () => undefined;
      case 'diskError':
        log.note(board.sid, `disk will fail with ${fault.code}`);
        board.drive.failAfter(fault.after, fault.code);
        return start;
      case 'corrupt':
        board.corrupt(fault.how);
        return () => undefined;
      case 'full':
        log.note(board.sid, 'disk is full');
        board.drive.fill(true);
        return () => {
          log.note(board.sid, 'disk has free space again');
          board.drive.fill(false);
          board.start();
        };
      case 'flushError':
        log.note(board.sid, `next flush will fail, ${fault.how}`);
        board.drive.failFlush(fault.how);
        return start;
      case 'bitRot':
        return this.injectBitRot(fault, board);
      case 'damage':
        return this.selfCare.damage(board, fault, fault.forMs);
      case 'misread':
        log.note(board.sid, 'next read from the device will be wrong');
        board.drive.disk.misreadsNext = true;
        return () => undefined;
      case 'firewall':
        return this.selfCare.firewall(board);
      case 'newCard':
        return this.replaceCard(board);
      case 'foreignCard':
        return this.insertForeignCard(board);
      case 'lastWords':
        log.note(board.sid, `dying gasps are ${fault.how}`);
        return this.ensemble.falseGasps.begin(fault.how, board);
      case 'oldFile':
        this.ensemble.operator.installOldConfig(board, fault.back);
        return () => this.ensemble.operator.installCurrentConfig(board);
      case 'clockDrift':
        board.driftClock(fault.factor);
        return () => board.driftClock(1);
      case 'heat':
        board.setTemperature(fault.celsius);
        return () => board.setTemperature(ROOM_CELSIUS);
      case 'sag':
        board.setLowVoltage(true);
        return () => board.setLowVoltage(false);
      case 'clockJump':
        board.jumpClock(fault.byMs);
        return () => undefined;
      case 'isolate':
        return this.isolate(board, [...this.ensemble.boards, ...this.clients]);
      case 'secede':
        return this.isolate(board, this.ensemble.boards);
      case 'cut':
      case 'cutOneWay': {
        const other = this.ensemble.board(fault.other);
        if (other === board) return null;
        const isBidirectional = fault.kind === 'cut';
        log.note(board.sid, `${isBidirectional ? 'and' : 'one way to'} ${other.sid}: cut`);
        network.cut(board.host, other.host);
        if (isBidirectional) network.cut(other.host, board.host);
        return () => {
          log.note(board.sid, `and ${other.sid}: healed`);
          network.heal(board.host, other.host);
          network.heal(other.host, board.host);
        };
      }
    }
  }

  private strike(
    { strike, atMs, forMs }: TimedFault & { strike?: Strike },
    { sid }: SimBoard,
  ): void {
    if (strike === undefined) return;
    this.startFault({ kind: strike.kind, target: strike.onLeader ? 'leader' : sid, atMs, forMs });
  }

  private failLeader(how: 'kill' | 'powerCut' | 'stop'): (() => void) | null {
    const { leader, boards } = this.ensemble;
    if (leader === undefined || !boards.every(({ isServing }) => isServing)) return null;
    return this.injectOnBoard({ kind: how, target: leader.sid, atMs: 0, forMs: 0 }, leader);
  }

  private injectBitRot(
    { place, how, cutsPower }: Extract<TimedFault, { kind: 'bitRot' }>,
    board: SimBoard,
  ): (() => void) | null {
    const { log } = this.ensemble;
    if (cutsPower) board.cutPower();
    const damage = injectBitRot(board.drive.disk, board.config, {
      place,
      how,
      isCached: board.host.isOn,
    });
    if (damage !== null) {
      log.note(board.sid, `${damage} on disk`);
      board.drive.damages += 1;
    }
    if (cutsPower) board.start();
    if (damage === null) return cutsPower ? () => undefined : null;
    const { disk } = board.drive;
    return () => {
      log.note(board.sid, 'bit rot is healed');
      disk.undoCorruption();
      board.start();
    };
  }

  private injectReconnectStorm(rounds: number, forMs: number): () => void {
    const { time, network, boards, log } = this.ensemble;
    const gapMs = forMs / rounds;
    const setAllLinks = (action: 'cut' | 'heal'): void => {
      for (const { host } of boards) {
        for (const other of boards) if (other.host !== host) network[action](host, other.host);
      }
    };
    for (let round = 0; round < rounds; round += 1) {
      const atMs = time.nowMs + round * gapMs;
      time.at(atMs, () => {
        if (this.isStopped) return;
        setAllLinks('cut');
        log.note(0, `a reconnect storm breaks ${network.resetAll()} connections`);
      });
      time.at(atMs + gapMs / 4, () => setAllLinks('heal'));
    }
    return () => undefined;
  }

  private takeObserverOffline(index: number, returnsEmpty: boolean): (() => void) | null {
    const observers = this.ensemble.boards.slice(this.plan.participants);
    const board = observers[index % observers.length];
    if (board === undefined || board.hasForeignCard) return null;
    if (returnsEmpty) board.cutPower();
    else board.stop();
    return () => {
      // Another fault may have restarted the board meanwhile; replace the SD card anyway.
      board.returnOwnCard();
      if (returnsEmpty) board.cutPower();
      if (returnsEmpty) board.replaceCard(null);
      board.start();
    };
  }

  private get voters(): readonly SimBoard[] {
    const { boards } = this.ensemble;
    // A reconfiguration can make any board a voter.
    return this.reconfigurer === null ? boards.slice(0, this.plan.participants) : boards;
  }

  /** Gives the board an empty SD card. Skipped unless all other voters have their data. */
  private replaceCard(board: SimBoard): (() => void) | null {
    const others = this.voters.filter((other) => other !== board);
    if (others.length < 2 || !others.every(({ hasVote }) => hasVote)) return null;
    board.cutPower();
    board.replaceCard(null);
    return () => board.start();
  }

  /**
   * Skipped while any board has a foreign card, or an ensemble id that is not settled (final) yet:
   * a provisional id excludes no server.
   */
  private insertForeignCard(board: SimBoard): (() => void) | null {
    const card = this.foreignCards[board.sid - 1];
    const isReady = ({ hasSettledId, hasForeignCard }: SimBoard) => hasSettledId && !hasForeignCard;
    if (card === undefined || this.voters.length < 3 || !this.ensemble.boards.every(isReady)) {
      return null;
    }
    board.insertForeignCard(card);
    board.start();
    return () => {
      board.returnOwnCard();
      board.start();
    };
  }

  private isolate(board: SimBoard, from: readonly (SimBoard | SimClient)[]): () => void {
    const { network, boards, log } = this.ensemble;
    const others = from.filter(({ host }) => host !== board.host);
    log.note(board.sid, from === boards ? 'is cut off from the other boards' : 'is cut off');
    for (const { host } of others) {
      network.cut(board.host, host);
      network.cut(host, board.host);
    }
    return () => {
      log.note(board.sid, 'is no longer cut off');
      for (const { host } of others) {
        network.heal(board.host, host);
        network.heal(host, board.host);
      }
    };
  }

  private find(target: Target): SimBoard | undefined {
    return target === 'leader' ? this.ensemble.leader : this.ensemble.board(target);
  }
}
