/**
 * One run on virtual boards: injects faults under client load, repairs them, and requires recovery
 * within a time limit. The checkers then verify the client history and the journals.
 */

import { Prng } from '../../../../node/core/prng.ts';
import { errorMessage } from '../../../../node/core/system-error.ts';
import type { Zxid } from '../../../../node/core/zxid.ts';
import type { LocalBoards } from '../../../../node/lab/boards/local/local-boards.ts';
import { openLocal } from '../../../../node/lab/boards/local/open-local.ts';
import { isWrite } from '../../../../node/lab/checkers/attribution.ts';
import { Violation } from '../../../../node/lab/checkers/violation.ts';
import { ClientHistory } from '../../../../node/lab/clients/history.ts';
import { until } from '../../../helpers/system/processes.ts';
import { Workload } from '../../../sim/workload.ts';
import { SimClient } from '../../../sim/world/sim-client.ts';
import { LabBoard } from './lab-board.ts';
import { findLeader, LabNemesis, type NemesisContext } from './lab-nemesis.ts';
import type { LabPlan, TimedLabFault } from './lab-plan.ts';
import { RealTime, realNetwork } from './real-time.ts';
import { verifyRun } from './verdict.ts';

const START_TIMEOUT_MS = 60_000;
/** The time allowed after the last repair for restarts, elections and session expiries. */
const SETTLE_MS = 90_000;
const LOG_LINES = 60;

/** Resolves to the result of `execute`. Errors include the run's event log and the server logs. */
export async function runPlan(
  plan: LabPlan,
  execute = (run: LabRun): Promise<string> => run.execute(),
): Promise<string> {
  const config = { tickTime: `${plan.tickTimeMs}`, 'picket.journal.segmentBytes': '65536' };
  const lab = await openLocal({
    kind: 'virtual',
    layout: { boards: Array.from({ length: plan.boards }, () => ({})), config },
    onEvent: (event) => {
      if (event.type === 'ended') run.note(`server ${event.sid} exited with ${event.how}`);
      run.boards[event.sid - 1]?.onBoardEvent(event);
    },
  });
  const events: string[] = [];
  const run: LabRun = new LabRun(plan, lab, (text) => events.push(text));
  try {
    return await execute(run);
  } catch (cause) {
    for (const { sid } of lab.all) {
      const log = lab.log(sid, LOG_LINES);
      events.push(`--- server ${sid}:`, ...('value' in log ? log.value : [log.reason]));
    }
    throw new Error([...events, String(cause)].join('\n'), { cause });
  } finally {
    run.time.isStopped = true;
    await lab.close();
  }
}

export class LabRun implements NemesisContext {
  readonly plan: LabPlan;
  readonly lab: LocalBoards;
  readonly boards: readonly LabBoard[];
  readonly clients: readonly SimClient[];
  readonly time = new RealTime();
  readonly history = new ClientHistory();
  readonly note: (text: string) => void;
  /** When the ensemble was ready and the plan started. */
  private startedMs = 0;
  private readonly workload: Workload;

  constructor(plan: LabPlan, lab: LocalBoards, note: (text: string) => void) {
    this.plan = plan;
    this.lab = lab;
    this.note = (text) => note(`${(this.time.nowMs / 1000).toFixed(2)} ${text}`);
    this.workload = new Workload({ ...plan, workload: 'mixed', dataBytesMax: 8 });
    this.boards = lab.all.map((board) => new LabBoard(board));
    this.clients = Array.from({ length: plan.clients }, (_, index) => this.client(index));
  }

  /** Resolves to a one-line summary. Throws a Violation. */
  async execute(): Promise<string> {
    await this.begin();
    const nemesis = new LabNemesis(this);
    for (const fault of this.plan.faults) {
      if (this.plan.isSequential) await this.injectAlone(nemesis, fault);
      else nemesis.schedule(fault);
    }
    await until('the fault phase to finish', this.plan.durationMs + START_TIMEOUT_MS, () => {
      return this.hasPassed(this.startedMs + this.plan.durationMs);
    });
    await nemesis.end();
    const healedMs = this.time.nowMs;
    await this.waitOrFail('a write of each client', () => this.haveAllClientsWritten(healedMs));
    this.workload.stop();
    const last = await this.waitOrFail('the ensemble to be idle', () => this.idleZxid());
    const settledMs = this.time.nowMs - healedMs;
    await this.compareDigests();
    const exits = this.boards.map(({ sid, exits }) => `${sid}: ${exits.join(' ')}`).join('; ');
    const committed = await verifyRun(this, this.history, last);
    const faults = [...nemesis.counts].map(([kind, n]) => `${kind} ${n}`).join(', ');
    const { length } = this.history.operations;
    return (
      `${length} operations, ${committed} committed, idle ${(settledMs / 1000).toFixed(1)} s ` +
      `after the last repair; faults ${faults}; exits ${exits}`
    );
  }

  /** Starts the servers and clients, and waits for the first writes. */
  async begin(): Promise<void> {
    await this.lab.start();
    await until('a leader', START_TIMEOUT_MS, () => findLeader(this.boards));
    for (const client of this.clients) {
      client.start();
      this.workload.startClient(client);
    }
    await until('the first writes', START_TIMEOUT_MS, () => this.haveAllClientsWritten(0));
    this.startedMs = this.time.nowMs;
  }

  private async injectAlone(nemesis: LabNemesis, fault: TimedLabFault): Promise<void> {
    const sinceMs = this.time.nowMs;
    await this.waitOrFail(`a healthy ensemble before ${fault.kind}`, async () => {
      const reports = await Promise.all(this.boards.map((board) => board.report()));
      return !reports.includes(undefined) && this.haveAllClientsWritten(sinceMs);
    });
    nemesis.schedule(fault);
    await until(`the repair of ${fault.kind}`, SETTLE_MS, () => nemesis.hasRepaired(fault.kind));
  }

  private hasPassed(atMs: number): boolean {
    return this.time.nowMs >= atMs;
  }

  private client(index: number): SimClient {
    const { plan, time, history } = this;
    const prng = new Prng(plan.seed * 1000 + index);
    return new SimClient({
      name: `c${index + 1}`,
      address: `client ${index + 1}`,
      time,
      network: realNetwork,
      prng,
      servers: this.boards.map(({ local }) => `${local.client.port}`),
      timeoutMs: plan.tickTimeMs * (2 + prng.below(9)),
      history,
      onIdle: () => undefined,
    });
  }

  private haveAllClientsWritten(sinceMs: number): boolean {
    const waiting = new Set(this.clients.map(({ name }) => name));
    for (const operation of this.history.operations) {
      const { client, outcome, invokedMs } = operation;
      if (invokedMs < sinceMs || outcome.type !== 'ok' || !isWrite(operation)) continue;
      waiting.delete(client);
    }
    return waiting.size === 0;
  }

  private async waitOrFail<T>(
    description: string,
    condition: () => Promise<T | undefined | false> | T | undefined | false,
  ): Promise<T> {
    try {
      return await until(description, SETTLE_MS, condition);
    } catch (error) {
      const waiting = this.clients.map(({ name, pending }) => `${name} ${pending}`);
      const text = errorMessage(error);
      throw new Violation('progress', `${text}: ${waiting.join()}`);
    }
  }

  private async idleZxid(): Promise<Zxid | false> {
    if (!this.clients.every((client) => client.isConnected && client.pending === 0)) return false;
    const reports = await Promise.all(this.boards.map((board) => board.report()));
    const zxid = reports[0]?.zxid;
    if (zxid === undefined || !reports.every((report) => report?.zxid === zxid)) return false;
    return zxid;
  }

  /** Retries until all servers report the same zxid, because a session may expire in between. */
  private async compareDigests(): Promise<void> {
    const digests = await this.waitOrFail('digests of one zxid', async () => {
      const all = await Promise.all(this.boards.map((board) => board.digests()));
      const lastZxids = new Set(all.map((serverDigests) => [...serverDigests.keys()].pop()));
      return lastZxids.size === 1 && !lastZxids.has(undefined) && all;
    });
    const referenceDigests = new Map<string, string>();
    for (const [index, serverDigests] of digests.entries()) {
      for (const [zxid, digest] of serverDigests) {
        const expected = referenceDigests.get(zxid) ?? digest;
        referenceDigests.set(zxid, expected);
        if (digest === expected) continue;
        throw new Violation(
          'digests',
          `server ${index + 1} has ${digest} at ${zxid}, not ${expected}`,
        );
      }
    }
  }
}
