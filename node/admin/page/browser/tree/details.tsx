/** Who may do what with a znode, its kind and times, and what can be done with its subtree. */
import type { VNode } from 'preact';
import { durationText } from '../../../../core/boards/board-words.ts';
import { Perms } from '../../../../core/tree/acl/acl.ts';
import type { ZnodeAnswer } from '../../answers.ts';
import { me } from '../api.ts';
import { DeleteSubtree } from '../changing/delete.tsx';
import { EditAcl } from '../changing/edit-acl.tsx';
import { ExportSubtree, ImportSubtree } from '../changing/transfer.tsx';
import { permsText, whoText } from '../data/acl-words.ts';
import { openDialog } from '../parts/dialog.tsx';
import { ChangeButton } from '../parts/login.tsx';
import { Moment } from '../parts/time.tsx';
import { linkTo } from '../route.ts';

export function AccessCard({ znode }: { readonly znode: ZnodeAnswer }): VNode {
  const { path, acl, perms } = znode;
  const { user, isWritable } = me.value;
  return (
    <section class="card" aria-label="Who may do what">
      <div class="bar">
        <h2>Who may do what</h2>
        <ChangeButton
          label="Edit ACL"
          isAllowed={(perms & Perms.admin) !== 0}
          title={`Who may do what with ${path}`}
          dialog={<EditAcl path={path} />}
        />
      </div>
      <dl>
        {acl.map((entry) => (
          <>
            <dt>{whoText(entry)}</dt>
            <dd>may {permsText(entry.perms)}</dd>
          </>
        ))}
      </dl>
      <p class="note">
        <b>You may</b> {permsText(perms)}.{' '}
        {perms !== Perms.all && (
          <>
            <b>You may not</b> {permsText(~perms)}.{' '}
          </>
        )}
        {!isWritable && 'This page is set up for reading only.'}
        {isWritable && user === null && 'To change anything on this page, log in.'}
      </p>
    </section>
  );
}

export function DetailsCard({ znode }: { readonly znode: ZnodeAnswer }): VNode {
  const { path, ctime, mtime, mzxid, version, parentPerms } = znode;
  return (
    <section class="card" aria-label="Details">
      <div class="bar">
        <h2>Details</h2>
        <a href={linkTo('happened', path)}>Last changes</a>
      </div>
      <dl>
        <dt>Kind</dt>
        <dd>{kindText(znode)}</dd>
        <dt>Created</dt>
        <dd>{ctime === 0 ? 'with the ensemble' : <Moment timeMs={ctime} />}</dd>
        <dt>Changed</dt>
        <dd>{mtime === 0 || version === 0 ? 'never' : <Moment timeMs={mtime} />}</dd>
        <dt>Version</dt>
        <dd>
          {version} <span class="quiet">· zxid {mzxid}</span>
        </dd>
      </dl>
      <div class="buttons">
        <button
          type="button"
          onClick={() => openDialog(`Export ${path}`, <ExportSubtree path={path} />)}
        >
          Export
        </button>
        <ChangeButton
          label="Import"
          isAllowed
          title={`Import into ${path}`}
          dialog={<ImportSubtree path={path} />}
        />
        {path !== '/' && (
          <ChangeButton
            label="Delete"
            isAllowed={(parentPerms & Perms.delete) !== 0}
            title={`Delete ${path}`}
            dialog={<DeleteSubtree path={path} />}
          />
        )}
      </div>
    </section>
  );
}

function kindText({ owner, session, ttlMs }: ZnodeAnswer): string {
  return {
    none: 'Persistent: stays until it is deleted',
    session: `Ephemeral: goes when session ${session} ends`,
    container: 'Container: goes after its last child',
    ttl: `Goes ${durationText(ttlMs ?? 0)} after its last change, unless it has children`,
  }[owner];
}
