/** The history view: recent changes to the tree, and recent faults, elections and warnings. */
import type { VNode } from 'preact';
import { printable } from '../../../../../core/printable.ts';
import type { ChangeKind, Changes } from '../../api-types.ts';
import { newestChange, useLive } from '../live.ts';
import { openDialog } from '../parts/dialog.tsx';
import { type FetchResult, Loaded, useFetch } from '../parts/fetch.tsx';
import { pluralize } from '../parts/format.ts';
import { FreshnessIndicator } from '../parts/freshness.tsx';
import { RowList } from '../parts/row-list.tsx';
import { Ago } from '../parts/time.tsx';
import { linkTo } from '../route.ts';
import { ChangeDialog } from './change-dialog.tsx';
import { EventCards } from './events-card.tsx';

type Label = readonly [text: string, tone: string];

const CHANGES: Readonly<Record<ChangeKind, Label>> = {
  created: ['Created', 'good'],
  data: ['Changed', 'info'],
  acl: ['ACL changed', 'warn'],
  deleted: ['Deleted', 'bad'],
};

export function HistoryView({ path }: { readonly path: string }): VNode {
  useLive(path);
  const result = useFetch<Changes>('changes', { path, group: 'true' });
  const newest = newestChange.value;
  const lacksNewest = result.value?.changes.every(({ id }) => id !== newest) === true;
  return (
    <>
      <div class="bar">
        <h1>
          History{path !== '/' && ' of '}
          {path !== '/' && <a href={linkTo('tree', path)}>{printable(path)}</a>}
        </h1>
        <FreshnessIndicator isStale={newest !== null && lacksNewest} />
      </div>
      <div class="halves">
        <ChangesCard result={result} />
        {path === '/' && <EventCards />}
      </div>
    </>
  );
}

function ChangesCard({ result }: { readonly result: FetchResult<Changes> }): VNode {
  const { changes = [], hasMore } = result.value ?? {};
  const rows = changes.map(({ id, kind, path, timeMs, descendants }, index) => {
    const [label, tone] = CHANGES[kind];
    const open = (): void => openDialog(`${label}: ${path}`, <ChangeDialog id={id} path={path} />);
    return (
      <li key={id}>
        <button type="button" tabIndex={index === 0 ? 0 : -1} onClick={open}>
          <span class={`pill ${tone}`}>{label}</span>
          <span class="name">
            {printable(path)}
            {descendants && (
              <span class="quiet below"> and {pluralize(descendants, 'descendant')}</span>
            )}
          </span>
          <span class="quiet age">
            <Ago timeMs={timeMs} />
          </span>
        </button>
      </li>
    );
  });
  return (
    <section class="card" aria-label="Recent changes">
      <h2>Recent changes</h2>
      <Loaded result={result}>
        {() =>
          rows.length === 0 ? (
            <p class="empty">No recent changes that you have permission to see.</p>
          ) : (
            <>
              <p class="quiet">Select a change to view or undo it.</p>
              <RowList>{rows}</RowList>
            </>
          )
        }
      </Loaded>
      {hasMore && <p class="quiet">For older changes, open a znode and select History.</p>}
    </section>
  );
}
