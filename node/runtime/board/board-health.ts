/**
 * The runtime's entry point for board health. It monitors the board, reports to the other servers,
 * records the fault that halted the server, and delays rejoining after a restart while the fault
 * persists.
 */
import { mayHalt } from '../../../firmware-host/signals/fault-rules.ts';
import type { Finding } from '../../../firmware-host/signals/signal.ts';
import { supplyFact } from '../../../firmware-host/signals/signal-format.ts';
import type { EnsembleView } from '../../core/boards/board-report.ts';
import { sharedDomainCount } from '../../core/boards/domains.ts';
import type { Clock } from '../../core/clock.ts';
import type { Input } from '../../core/zab/inputs.ts';
import type { ZabMessage } from '../../core/zab/messages.ts';
import type { Role } from '../../core/zab/outputs.ts';
import type { ZabPeer } from '../../core/zab/peer.ts';
import type { Replica } from '../../replica/replica.ts';
import type { Store } from '../../replica/store.ts';
import type { PeerRuntimeOptions } from '../peer-options.ts';
import { BoardMonitor } from './board-monitor.ts';
import { BoardReports } from './board-reports.ts';
import type { FaultCause } from './fault-memory.ts';
import {
  consecutiveHalts,
  REJOIN_TIMES,
  type RecordedHalt,
  RejoinBackoff,
} from './rejoin-backoff.ts';

/** What this component needs from the server. */
export interface BoardHealthPeer {
  readonly zab: ZabPeer;
  readonly boot: string;
  readonly store: Store;
  readonly replica: Replica;
  readonly step: (input: Input) => void;
  readonly send: (link: number, message: ZabMessage) => void;
  readonly transferLeadership: (reason: string) => void;
  /** Sends a dying gasp and halts the server. */
  readonly failStop: (reason: string, cause: FaultCause) => void;
}

export class BoardHealth {
  private readonly options: PeerRuntimeOptions;
  private readonly clock: Clock;
  private readonly peer: BoardHealthPeer;
  private readonly boards: BoardReports;
  private readonly watch: BoardMonitor;
  private backoff: RejoinBackoff | null = null;

  constructor(options: PeerRuntimeOptions, peer: BoardHealthPeer) {
    this.options = options;
    this.peer = peer;
    const { config, boardClock: clock = options.clock, log, hooks } = options;
    this.clock = clock;
    const { zab, boot, store, replica, step, send } = peer;
    const sids = config.servers.map((server) => server.sid);
    this.boards = new BoardReports({
      config,
      verifier: zab.verifier,
      zab,
      boot,
      clock,
      lastZxid: () => replica.tree.lastZxid,
      card: options.card ?? (() => ''),
      facts: () => ({ ...options.facts?.(), ...supplyFact(this.watch.state) }),
      nearness: (sid) => sharedDomainCount(config.domains, sids, config.sid, sid),
      toLeader: (message) => step({ type: 'toLeader', message }),
      send,
      onPermission: (mayGo) => this.watch.handlePermission(mayGo),
      onChange: (view) => hooks.onBoards?.(view),
    });
    this.watch = new BoardMonitor({
      source: options.board ?? null,
      store,
      boards: this.boards,
      timers: clock,
      log,
      isObserver: config.isObserver,
      isLeading: () => zab.leading?.isServing === true,
      setDegraded: (isDegraded) => step({ type: 'boardDegraded', isDegraded }),
      transferLeadership: peer.transferLeadership,
      isWaiting: () => this.backoff !== null,
      halt: ({ reason, signal }: Finding) => peer.failStop(reason, signal),
      onPolled: (state) => {
        this.backoff?.handlePoll(state);
        this.boards.waitsFor = this.backoff?.wait ?? null;
      },
    });
  }

  get view(): EnsembleView {
    return this.boards.view();
  }

  /** Why the server has not joined the ensemble; null if it is not waiting for its board. */
  get waitsFor(): string | null {
    if (this.backoff === null) return null;
    return this.backoff.wait?.reason ?? 'waiting for the first power supply readings';
  }

  /** The id of each server's latest incarnation. */
  get incarnations(): ReadonlyMap<number, string> {
    return this.boards.incarnations;
  }

  gauges(): Generator<readonly [name: string, value: number]> {
    return this.watch.gauges();
  }

  ranks(): ReadonlyMap<number, number> {
    return this.boards.ranks();
  }

  /** Joins the ensemble, immediately or once the board has recovered. */
  start(): void {
    const { clock } = this;
    const { board, log, wayBack: times = REJOIN_TIMES } = this.options;
    const stop = this.lastStop();
    if (stop === null && board?.isClear !== false) {
      this.peer.step({ type: 'start' });
    } else {
      const { cause = 'power', reason = '' } = stop?.fault ?? {};
      if (cause !== 'power' && cause !== 'card') board?.resume(cause, reason);
      this.watch.suppressHaltFor(Number.POSITIVE_INFINITY);
      this.peer.step({ type: 'lookOn' });
      const onReturn = (hasRecovered: boolean): void => {
        this.watch.suppressHaltFor(hasRecovered ? 0 : times.relapseWindowMs);
        this.backoff = null;
        this.boards.waitsFor = null;
        this.peer.step({ type: 'start' });
      };
      const othersLead = (): boolean | null => this.peer.zab.othersHaveLeader;
      this.backoff = new RejoinBackoff({ stop, times, clock, log, othersLead, onRejoin: onReturn });
      this.boards.waitsFor = this.backoff.wait;
    }
    this.boards.start();
    void this.watch.start();
  }

  stop(): void {
    this.watch.stop();
    this.boards.stop();
  }

  entered(role: Role): void {
    this.boards.entered(role);
  }

  /** Call before passing the input to the core. */
  handleInput(input: Input): void {
    if (input.type === 'notification') this.boards.notified(input.from, input.notification);
    else if (input.type === 'failStop') this.boards.announced(input.sid, input.boot, input.reason);
  }

  fromLearner(link: number, sid: number, message: ZabMessage): void {
    this.boards.fromLearner(link, sid, message);
  }

  /** As leader: records why a server cannot join, for `picket status`. */
  refused(sid: number, reason: string): void {
    if (this.boards.refused(sid, reason))
      this.options.log.error(`server ${sid} cannot join: ${reason}`);
  }

  fromLeader(message: ZabMessage): void {
    this.boards.fromLeader(message);
  }

  /** Sends the final report before halting. */
  reportHalt(reason: string): void {
    this.boards.reportHalt(reason);
  }

  /** Records the fault for the server's next start. */
  recordFault(cause: FaultCause, reason: string): void {
    const { faults, wayBack = REJOIN_TIMES } = this.options;
    if (faults === undefined) return;
    const atSeconds = faults.upSeconds();
    const times = consecutiveHalts(faults.read(), atSeconds, wayBack);
    const fault = { cause, reason, atSeconds, times, returnedAtSeconds: null };
    // SIGPWR carries no reason, but the host agent has usually reported one just before it.
    const critical = this.watch.state?.critical;
    const isCritical = critical?.signal === (cause === 'power' ? 'battery' : cause);
    faults.write(
      isCritical
        ? { ...fault, cause: critical.signal, reason: critical.reason, isCritical }
        : fault,
    );
  }

  /** The halt from which the server has not rejoined, unless its signal is now overridden. */
  private lastStop(): RecordedHalt | null {
    const { faults: memory, config } = this.options;
    const fault = memory?.read() ?? null;
    if (memory === undefined || fault === null || fault.returnedAtSeconds !== null) return null;
    const { cause } = fault;
    if (cause === 'power' || cause === 'card' || mayHalt(config.faults, cause)) {
      return { fault, memory };
    }
    memory.clear();
    return null;
  }
}
