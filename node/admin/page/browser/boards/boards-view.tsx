/** A verdict on the ensemble, then a card for each board, those in trouble first. */
import type { VNode } from 'preact';
import type { BoardRole, BoardView } from '../../../../core/boards/board-report.ts';
import { durationText } from '../../../../core/boards/board-words.ts';
import { printable } from '../../../../core/printable.ts';
import type { Boards } from '../../answers.ts';
import { boards, outage } from '../live.ts';
import { Ago } from '../parts/time.tsx';
import { cardText, counted, sentence } from '../parts/words.ts';
import { stateOf, TONES, verdictOf } from './verdict.ts';

const ROLES: Readonly<Record<BoardRole, string>> = {
  leading: 'Leader',
  following: 'Follower',
  observing: 'Observer, does not vote',
  looking: 'Looks for a leader',
  waiting: 'Waits until its board is well',
  offline: 'Takes no part',
};

export function BoardsView(): VNode {
  const view = boards.value;
  if (view === null) return <p class="empty late">Loading…</p>;
  const lost = {
    tone: 'unknown',
    title: `No news from server ${view.askedSid}`,
    text: 'Below is what it said last. The page of another board may know more.',
  };
  const { tone, title, text } = outage.value === null ? verdictOf(view) : lost;
  const rank = (board: BoardView): number => TONES.indexOf(stateOf(board, view).tone);
  return (
    <>
      <section class={`verdict ${tone}`} aria-live="polite">
        <h1>{title}</h1>
        <p>{text}</p>
      </section>
      <div class={outage.value === null ? 'boards' : 'boards stale'}>
        {[...view.boards]
          .sort((a, b) => rank(a) - rank(b))
          .map((board) => (
            <BoardCard key={board.sid} board={board} view={view} />
          ))}
      </div>
      {view.risks.length > 0 && (
        <section class="card">
          <h2>What must not fail</h2>
          {view.risks.map((risk) => (
            <p key={risk}>{sentence(risk)}</p>
          ))}
        </section>
      )}
    </>
  );
}

function BoardCard({ board, view }: { board: BoardView; view: Boards }): VNode {
  const { sid, host, role, reason, sinceMs, celsius, card, facts, behind } = board;
  const { tone, title } = stateOf(board, view);
  const { rejoinsAtMs } = board;
  // Another server that has failed is known only by its dying gasp.
  const isPast = board.health === 'failed' && sid !== view.askedSid && reason !== '';
  const why =
    (isPast ? `when it stopped: ${reason}` : reason) ||
    (tone === 'bad' ? 'Nothing is heard of it: check its power and its cable' : '');
  const { supply, ...hardware } = facts;
  return (
    <article class={`card board ${tone}`} aria-label={`Server ${sid}`}>
      <div class="bar">
        <h2>Server {sid}</h2>
        {sid === view.leaderSid && view.boards.length > 1 && <span class="pill info">Leads</span>}
        <span class="pill">{title}</span>
      </div>
      <p class="quiet host">
        {printable(host)}
        {sid === view.askedSid && ' · serves this page'}
      </p>
      {why !== '' && (
        <p class="reason">
          {sentence(why)}{' '}
          {sinceMs !== null && (
            <span>
              Began <Ago timeMs={sinceMs} />.
            </span>
          )}
          {typeof rejoinsAtMs === 'number' &&
            ` Rejoins in ${durationText(Math.max(0, rejoinsAtMs - view.timeMs))}.`}
        </p>
      )}
      <dl>
        <Fact name="Role" text={role && ROLES[role]} />
        <Fact name="Temperature" text={celsius === null ? null : `${Math.round(celsius)} °C`} />
        <Fact name="Supply" text={supply} />
        <Fact name="Card" text={card && cardText(card)} />
        <Fact name="Its tree" text={behind === null ? null : lagText(behind)} />
      </dl>
      {Object.keys(hardware).length > 0 && (
        <p class="quiet">{printable(Object.values(hardware).join(' · '))}</p>
      )}
    </article>
  );
}

function Fact({ name, text }: { name: string; text: string | null | undefined }): VNode {
  return (
    <>
      <dt>{name}</dt>
      <dd class={text ? '' : 'quiet'}>{printable(text || 'not known')}</dd>
    </>
  );
}

function lagText(behind: number): string {
  return behind === 0 ? 'up to date' : `${counted(behind, 'change')} behind`;
}
