/**
 * Collects the servers' election records during a run, on any kind of board. A server forgets them
 * when it stops, so they are fetched whenever a board's state has changed.
 */
import type { ElectionRecord } from '../../../core/elections/election-record.ts';
import { type ElectionSource, tellElection } from '../../../core/elections/election-story.ts';
import type { NameOf } from '../../../core/elections/election-text.ts';
import { epochOf } from '../../../core/zxid.ts';
import { queryElections } from '../../../server/ensemble/query-elections.ts';
import type { Board } from '../boards/boards.ts';
import type { RunElection } from '../record.ts';
import { eventsOf } from '../report/spans.ts';
import type { RunState } from './run-state.ts';

const POLL_MS = 100;

type Election = Pick<RunElection, 'atMs' | 'epoch' | 'leader'>;

interface Response {
  readonly sid: number;
  readonly atMs: number;
  /** Only the records that no earlier response had. */
  readonly source: ElectionSource;
}

export class ElectionCollector {
  private readonly run: RunState;
  private readonly responses: Response[] = [];
  private readonly seenRecords = new Set<string>();
  /** Real boards have had elections before the run. */
  private earlierEpoch = 0;

  constructor(run: RunState) {
    this.run = run;
  }

  /** Call once the boards serve. */
  async start(): Promise<void> {
    const { boards, clock, recorder, states } = this.run;
    await this.fetch();
    const epochs = [epochOf(states.lastZxid()), ...this.records.map(({ epoch }) => epoch)];
    if (boards.kind === 'real') this.earlierEpoch = Math.max(...epochs);
    const follow = async (board: Board): Promise<void> => {
      for (let seen = 0; !clock.signal.aborted; await clock.sleep(POLL_MS)) {
        const hasChanged = recorder.events.slice(seen).some(({ type }) => type === 'board');
        seen = recorder.events.length;
        if (hasChanged) await this.fetchFrom(board);
      }
    };
    for (const board of boards.all) void follow(board);
  }

  async fetch(): Promise<void> {
    await Promise.all(this.run.boards.all.map((board) => this.fetchFrom(board)));
  }

  /** Includes the elections that only the lab's own polls have seen. */
  tell(name: NameOf): RunElection[] {
    const leaders = eventsOf(this.run.recorder.events, 'board').filter(
      ({ state }) => state === 'leading',
    );
    const polled = leaders.flatMap(({ atMs, epoch, board: leader }) =>
      epoch === undefined ? [] : { atMs, epoch, leader },
    );
    const recorded = this.responses.flatMap(({ atMs, source }) =>
      recordsOf(source).map(({ epoch, leader }) => ({ atMs, epoch, leader })),
    );
    const elections = new Map<string, Election>();
    for (const it of [...polled, ...recorded].sort((a, b) => a.atMs - b.atMs)) {
      const key = `${it.epoch} ${it.leader}`;
      if (it.epoch > this.earlierEpoch && !elections.has(key)) elections.set(key, it);
    }
    const sorted = [...elections.values()].sort((a, b) => a.epoch - b.epoch);
    return sorted.map((it, index) => ({
      // The record of a brief epoch can arrive after that of the next one.
      atMs: Math.min(...sorted.slice(index).map(({ atMs }) => atMs)),
      ...tellElection(it, this.sourcesOf(it), name),
    }));
  }

  private get records(): ElectionRecord[] {
    return this.responses.flatMap(({ source }) => recordsOf(source));
  }

  /** A board without a record is described by its first response after the election. */
  private sourcesOf({ atMs, epoch }: Election): Map<number, ElectionSource> {
    const records = this.records.filter((it) => it.epoch === epoch);
    return new Map(
      this.run.boards.all.map(({ sid }) => {
        const own = records.filter((it) => it.sid === sid);
        const next = this.responses.find((it) => it.sid === sid && it.atMs >= atMs);
        return [sid, own.length > 0 ? own : (next?.source ?? 'noResponse')];
      }),
    );
  }

  private async fetchFrom({ sid, client }: Board): Promise<void> {
    const { clock, states } = this.run;
    if (['off', 'stopped', 'silent'].includes(states.stateOf(sid))) return;
    const response = await queryElections(sid, client, clock.signal);
    if (response === 'noResponse') return;
    const isNew = (record: ElectionRecord): boolean =>
      this.seenRecords.size < this.seenRecords.add(JSON.stringify(record)).size;
    const source = response === 'unsupported' ? response : response.filter(isNew);
    this.responses.push({ sid, atMs: clock.nowMs(), source });
  }
}

function recordsOf(source: ElectionSource): readonly ElectionRecord[] {
  return typeof source === 'string' ? [] : source;
}
