/** The ACL card and the details card of a znode, with the subtree actions. */
import type { VNode } from 'preact';
import { formatAge } from '../../../../../core/boards/board-format.ts';
import { Perms } from '../../../../../core/tree/acl/acl.ts';
import type { ZnodeResponse } from '../../api-types.ts';
import { currentUser } from '../api.ts';
import { identityText, permsText } from '../data/acl-format.ts';
import { DeleteSubtree } from '../edit/delete.tsx';
import { EditAcl } from '../edit/edit-acl.tsx';
import { ExportSubtree, ImportSubtree } from '../edit/transfer.tsx';
import { openDialog } from '../parts/dialog.tsx';
import { WriteActionButton } from '../parts/login.tsx';
import { SessionLink } from '../parts/session-link.tsx';
import { Timestamp } from '../parts/time.tsx';
import { linkTo } from '../route.ts';

export function AclCard({ znode }: { readonly znode: ZnodeResponse }): VNode {
  const { path, acl, perms } = znode;
  const { user, isWritable } = currentUser.value;
  return (
    <section class="card" aria-label="Permissions">
      <div class="bar">
        <h2>Permissions</h2>
        <WriteActionButton
          label="Edit ACL"
          isAllowed={(perms & Perms.admin) !== 0}
          title={`Edit the ACL of ${path}`}
          dialog={<EditAcl path={path} />}
        />
      </div>
      <dl>
        {acl.map((entry) => (
          <>
            <dt>{identityText(entry)}</dt>
            <dd>{permsText(entry.perms)}</dd>
          </>
        ))}
      </dl>
      <p class="note">
        <b>Your access:</b> {permsText(perms)}.{' '}
        {perms !== Perms.all && (
          <>
            <b>Denied:</b> {permsText(~perms)}.{' '}
          </>
        )}
        {!isWritable && 'The web UI is read-only.'}
        {isWritable && user === null && 'Log in to make changes.'}
      </p>
    </section>
  );
}

export function DetailsCard({ znode }: { readonly znode: ZnodeResponse }): VNode {
  const { path, ctime, mtime, mzxid, version, session, parentPerms } = znode;
  return (
    <section class="card" aria-label="Details">
      <div class="bar">
        <h2>Details</h2>
        <a href={linkTo('happened', path)}>History</a>
      </div>
      <dl>
        <dt>Type</dt>
        <dd>{kindText(znode)}</dd>
        {session !== null && (
          <>
            <dt>Owner</dt>
            <dd>
              <SessionLink id={session} />
            </dd>
          </>
        )}
        <dt>Created</dt>
        <dd>{ctime === 0 ? 'with the ensemble' : <Timestamp timeMs={ctime} />}</dd>
        <dt>Modified</dt>
        <dd>{mtime === 0 || version === 0 ? 'never' : <Timestamp timeMs={mtime} />}</dd>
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
        <WriteActionButton
          label="Import"
          isAllowed
          title={`Import into ${path}`}
          dialog={<ImportSubtree path={path} />}
        />
        {path !== '/' && (
          <WriteActionButton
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

function kindText({ owner, ttlMs }: ZnodeResponse): string {
  return {
    none: 'Persistent',
    session: 'Ephemeral (deleted when its session ends)',
    container: 'Container (deleted with its last child)',
    ttl: `TTL (expires ${formatAge(ttlMs ?? 0)} after its last change, if it has no children)`,
  }[owner];
}
