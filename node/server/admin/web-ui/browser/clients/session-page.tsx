/** One session: its connection, ephemeral znodes and locks. */
import type { VNode } from 'preact';
import { printable } from '../../../../../core/printable.ts';
import type { SessionDetail } from '../../api-types.ts';
import { Loaded } from '../parts/fetch.tsx';
import { StaleTreeWarning } from '../parts/freshness.tsx';
import { RowList } from '../parts/row-list.tsx';
import { Timestamp } from '../parts/time.tsx';
import { linkTo } from '../route.ts';
import { LockCard } from './lock-card.tsx';
import { usePoll } from './poll.ts';
import { SESSION_FACTS, SessionScopeNote } from './session-facts.tsx';

export function SessionPage({ id }: { readonly id: string }): VNode {
  const result = usePoll<SessionDetail>('session', { id }, ({ error }) => error?.status !== 400);
  return (
    <>
      <div class="bar wraps">
        <h1>Session {printable(id)}</h1>
        <a href={linkTo('clients')}>All clients</a>
      </div>
      <StaleTreeWarning />
      <Loaded result={result}>
        {(session) => (
          <div class="halves">
            <ConnectionCard session={session} />
            <div class="stack">
              <EphemeralsCard session={session} />
              {session.locks.map((lock) => (
                <LockCard key={lock.path} lock={lock} />
              ))}
            </div>
          </div>
        )}
      </Loaded>
    </>
  );
}

function ConnectionCard({ session }: { readonly session: SessionDetail }): VNode {
  const { connection } = session;
  return (
    <section class="card" aria-label="Connection">
      <h2>Connection</h2>
      <dl>
        {SESSION_FACTS.map(([label, render]) => (
          <>
            <dt>{label}</dt>
            <dd>{render(session)}</dd>
          </>
        ))}
        {connection !== null && (
          <>
            <dt>Connected</dt>
            <dd>
              <Timestamp timeMs={connection.sinceMs} />
            </dd>
            <dt>Requests</dt>
            <dd>{connection.requests.toLocaleString('en')}</dd>
          </>
        )}
      </dl>
      <SessionScopeNote />
    </section>
  );
}

function EphemeralsCard({ session }: { readonly session: SessionDetail }): VNode {
  const { ephemerals, paths } = session;
  const omitted = ephemerals - paths.length;
  return (
    <section class="card" aria-label="Ephemeral znodes">
      <h2>Ephemeral znodes</h2>
      <p class="quiet">
        {ephemerals === 0 ? 'This session owns none.' : 'They are deleted when the session ends.'}
        {omitted > 0 && ` Not shown: ${omitted}, hidden by ACLs or beyond the end of the list.`}
      </p>
      {paths.length > 0 && (
        <RowList>
          {paths.map((path, index) => (
            <li key={path}>
              <a href={linkTo('tree', path)} tabIndex={index === 0 ? 0 : -1}>
                <span class="name">{printable(path)}</span>
              </a>
            </li>
          ))}
        </RowList>
      )}
    </section>
  );
}
