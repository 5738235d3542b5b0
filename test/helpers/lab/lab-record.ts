/** A synthetic lab record with round numbers: the leader is unplugged and a write is lost. */
import type { RunRecord, TimedRequest } from '../../../node/tools/lab/record.ts';

export function write(
  atMs: number,
  tookMs: number,
  overrides: Partial<TimedRequest> = {},
): TimedRequest {
  return { client: 'client 1', type: 'write', atMs, tookMs, outcome: 'ok', ...overrides };
}

/** `extra` is appended to every string that a scenario or a board can influence. */
export function sampleRecord(extra = ''): RunRecord {
  const client = `client 1${extra}`;
  const titled = { title: `Exhibit${extra}`, caption: extra };
  return {
    version: '1.0.0',
    scenario: {
      name: 'sample',
      title: `Pull the plug${extra}`,
      lesson: `The other two boards elect a new leader, and go on without the third.${extra}`,
      text: extra,
    },
    kind: 'real',
    seed: 7,
    command: `picket lab run sample --seed 7${extra}`,
    startedAt: '2026-01-31T12:00:00.000Z',
    boards: [1, 2, 3].map((id) => ({ id, isObserver: false, rack: `a${extra}` })),
    durationMs: 10_000,
    events: [
      { atMs: 0, type: 'phase', phase: 'running' },
      { atMs: 1000, type: 'board', board: 1, state: 'following' },
      { atMs: 1000, type: 'board', board: 2, state: 'following' },
      { atMs: 1000, type: 'board', board: 3, state: 'leading', epoch: 1 },
      { atMs: 1000, type: 'client', client, state: 'connected', board: 1 },
      {
        atMs: 4000,
        type: 'fault',
        id: 0,
        boards: [3],
        label: `no power${extra}`,
        text: `Board 3 is unplugged${extra}`,
        personMs: 2500,
      },
      { atMs: 4000, type: 'board', board: 3, state: 'off' },
      { atMs: 5000, type: 'board', board: 2, state: 'leading', epoch: 2 },
      { atMs: 7000, type: 'repair', id: 0, text: `Board 3 is plugged in again${extra}` },
      { atMs: 8000, type: 'board', board: 3, state: 'stopped', detail: `exit code 20${extra}` },
    ],
    requests: [write(3990, 10, { client }), write(4000, 1200, { client })],
    promises: [
      { promise: 'each epoch has one leader', expected: 'held', verdict: 'held', evidence: [] },
      {
        promise: `no acknowledged write is lost${extra}`,
        expected: 'held',
        verdict: 'broken',
        evidence: [`/a is missing${extra}`],
        atMs: 5000,
        isAboutLoss: true,
      },
      { promise: 'all journals agree', expected: 'held', verdict: 'not tried', evidence: [] },
    ],
    elections: [],
    exhibits: [
      { ...titled, type: 'table', columns: [extra], rows: [[extra]] },
      { ...titled, type: 'curves', curves: [{ name: extra, points: [[0, 1]] }] },
      {
        ...titled,
        type: 'messages',
        parties: [extra, 'B'],
        steps: [{ from: 0, to: 1, label: extra, remark: extra, isStressed: true }],
      },
    ],
    outcome: 'broken',
    summary: `1 guarantee broke${extra}`,
  };
}
