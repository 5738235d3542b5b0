/** Records what the servers of local boards do by themselves: data repairs and voter changes. */
import { sendFourLetterWord } from '../../../client/session/four-letter-word.ts';
import { isObject, tryParseJson } from '../../../common/formats/json.ts';
import { hasAutomaticVoters } from '../boards/boards.ts';
import { LOG_SUBJECTS } from '../record.ts';
import { eventsOf } from '../report/spans.ts';
import type { RunState } from './run-state.ts';

const POLL_MS = 100;
const RESPONSE_TIMEOUT_MS = 1500;
/** The folders of a path, which are gone after the run. */
const FOLDERS = /\S*[/\\]/g;

export function recordSelfCare(run: RunState): void {
  if (run.boards.kind === 'real') return;
  void followLogs(run);
  if (hasAutomaticVoters(run.scenario.layout)) void pollVoters(run);
}

async function followLogs(run: RunState): Promise<void> {
  const { boards, clock, recorder } = run;
  while (!clock.signal.aborted) {
    for (const { sid: board } of boards.all) {
      const entries = (boards.readNewLogLines?.(board) ?? []).map((line) => tryParseJson(line));
      for (const { event, msg, error } of entries.filter(isObject)) {
        const subject = LOG_SUBJECTS.find((known) => known === event);
        const text = error === undefined ? `${msg}` : `${msg} (${`${error}`.replace(FOLDERS, '')})`;
        if (subject === undefined || (subject === 'voters' && isRepeat(run, board, text))) continue;
        recorder.add({ type: 'log', board, subject, text });
      }
    }
    await clock.sleep(POLL_MS);
  }
}

/** Every server logs a voter change, possibly late. Only a leader can make the same one again. */
function isRepeat({ recorder, states }: RunState, board: number, text: string): boolean {
  const changes = eventsOf(recorder.events, 'log').filter(({ subject }) => subject === 'voters');
  return changes.slice(board === states.leader() ? -1 : 0).some((it) => it.text === text);
}

/** The log alone is not enough: a leader can fail between committing a change and logging it. */
async function pollVoters({ boards, clock, recorder, states }: RunState): Promise<void> {
  const options = { timeoutMs: RESPONSE_TIMEOUT_MS, signal: clock.signal };
  let known = { version: -1, voters: '' };
  while (!clock.signal.aborted) {
    const leader = boards.all.find(({ sid }) => sid === states.leader());
    const conf = leader ? await sendFourLetterWord('conf', { ...leader.client, ...options }) : '';
    const version = Number.parseInt(/^version=(\w+)/m.exec(conf)?.[1] ?? '', 16);
    // A deposed leader reports an older version.
    if (version > known.version) {
      const lines = [...conf.matchAll(/^server\.(\d+)=.*:participant/gm)];
      const voters = lines.map(([, sid]) => Number(sid));
      if (voters.join() !== known.voters) recorder.add({ type: 'voters', voters });
      known = { version, voters: voters.join() };
    }
    await clock.sleep(POLL_MS);
  }
}
