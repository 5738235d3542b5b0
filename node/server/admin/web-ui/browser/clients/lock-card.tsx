/** A lock, election or semaphore with its holders, and its waiters in order. */
import type { VNode } from 'preact';
import { printable } from '../../../../../core/printable.ts';
import { pluralize } from '../../../../../core/quantities.ts';
import type { Contender, Lock } from '../../api-types.ts';
import { SessionLink } from '../parts/session-link.tsx';
import { Ago } from '../parts/time.tsx';
import { linkTo } from '../route.ts';
import { usePoll } from './poll.ts';

const KINDS = {
  lock: 'Lock',
  readWrite: 'Read-write lock',
  semaphore: 'Semaphore',
  election: 'Election',
} as const;

/** Renders nothing unless `path` is a lock. `refetchKey` must change when its children do. */
export function ZnodeLock(props: { readonly path: string; readonly refetchKey: string }) {
  const { path, refetchKey } = props;
  const result = usePoll<{ lock: Lock | null }>(
    'lock',
    { path },
    ({ value }) => Boolean(value?.lock),
    refetchKey,
  );
  const lock = result.value?.lock;
  return lock ? <LockCard lock={lock} /> : null;
}

export function LockCard({ lock }: { readonly lock: Lock }): VNode {
  const { path, kind, layout, permits, count, contenders } = lock;
  const holders = contenders.filter(({ isHolder }) => isHolder).length;
  const omitted = count - contenders.length;
  // If every listed contender is a holder, the omitted ones may be holders too.
  const isWaitingKnown = omitted === 0 || holders < contenders.length;
  const facts = [
    KINDS[kind],
    permits !== undefined && pluralize(permits, 'permit'),
    isWaitingKnown &&
      `${count > holders ? (count - holders).toLocaleString('en') : 'nobody'} waiting`,
  ];
  return (
    <section class="card lock" aria-label={`${KINDS[kind]} ${printable(path)}`}>
      <div class="bar wraps">
        <h3>
          <a href={linkTo('tree', path)}>{printable(path)}</a>
        </h3>
        <span class="quiet">{facts.filter(Boolean).join(' · ')}</span>
      </div>
      {layout === 'mixed' && (
        <p class="note warn">
          The contenders use both kazoo's and Curator's names. By default these recipes ignore each
          other, so two clients may hold this lock.
        </p>
      )}
      <ol>
        {contenders.map((contender, index) => (
          <ContenderRow
            key={contender.path}
            contender={contender}
            label={contender.isHolder ? holderLabel(lock) : `Waiting ${index + 1 - holders}`}
          />
        ))}
      </ol>
      {omitted > 0 && <a href={linkTo('tree', path)}>and {omitted.toLocaleString('en')} more</a>}
    </section>
  );
}

export function holderLabel({ kind }: Pick<Lock, 'kind'>): string {
  return kind === 'election' ? 'Leader' : 'Holder';
}

function ContenderRow(props: { readonly contender: Contender; readonly label: string }): VNode {
  const { isHolder, mode, ctime, session, identifier, address, problem } = props.contender;
  const name = identifier ?? address;
  return (
    <li class={isHolder ? 'good' : 'unknown'}>
      <span class="pill">{props.label}</span>
      <div>
        {name === undefined ? (
          <span>{ctime === undefined ? 'Hidden by an ACL' : 'Unnamed client'}</span>
        ) : (
          <b>{printable(name)}</b>
        )}
        {address !== undefined && address !== name && <span class="quiet"> · {address}</span>}
        {mode !== undefined && <span class="quiet"> · {mode} lock</span>}
        {problem !== undefined && (
          <p class="note warn">
            {isHolder ? 'Unhealthy' : 'Stands back'}: {printable(problem)}
          </p>
        )}
        {ctime !== undefined && (
          <p class="quiet">
            {session === undefined ? <span>no session</span> : <SessionLink id={session} />}
            <span>
              requested <Ago timeMs={ctime} />
            </span>
          </p>
        )}
      </div>
    </li>
  );
}
