/** One change with what stood there before, and the button that undoes it. */
import type { VNode } from 'preact';
import type { ChangeDetail } from '../../answers.ts';
import { me, put, refresh } from '../api.ts';
import { Difference } from '../data/difference.tsx';
import { Shown, useAnswer } from '../parts/answer.tsx';
import { Form, finish } from '../parts/dialog.tsx';
import { askForLogin } from '../parts/login.tsx';
import { Moment } from '../parts/time.tsx';
import { counted, sentence } from '../parts/words.ts';
import { linkTo } from '../route.ts';

export function ChangeDialog({ id, path }: { readonly id: string; readonly path: string }): VNode {
  const answer = useAnswer<ChangeDetail>('change', { id, path });
  return <Shown answer={answer}>{(change) => <Detail change={change} />}</Shown>;
}

function Detail({ change }: { readonly change: ChangeDetail }): VNode {
  const { id, path, timeMs, session, before, after, now, version, isSuperseded } = change;
  const { user, isWritable } = me.value;
  const obstacle = isWritable ? change.obstacle : 'This page is set up for reading only';
  const undo = async (): Promise<void> => {
    if (user === null) return askForLogin();
    // Once the peer has begun to forget, each write lowers the count, and no undo would get through.
    await put('undo', { id, path, version, below: change.isPartial ? 0 : change.below }).catch(
      (error) => {
        refresh();
        throw error;
      },
    );
    finish(`Undid the change of ${path}${change.isPartial ? ', as far as it was remembered' : ''}`);
  };
  const action = isSuperseded ? 'Undo anyway' : 'Undo';
  return (
    <Form
      action={user === null && obstacle === null ? 'Log in to undo' : action}
      isDangerous={isSuperseded}
      isDisabled={obstacle !== null}
      onSubmit={undo}
    >
      <p>
        <Moment timeMs={timeMs} /> <span class="quiet">· by session {session}</span>
      </p>
      <Difference before={before ?? {}} after={after ?? {}} />
      <p>
        {sentence(obstacle ?? undoText(change))}{' '}
        {now !== null && <a href={linkTo('tree', path)}>Open the znode</a>}
      </p>
      {obstacle === null && change.isPartial && (
        <p class="note warn">
          The server has forgotten what came just before. If more was deleted below this znode, it
          does not come back.
        </p>
      )}
      {obstacle === null && isSuperseded && (
        <>
          <p class="note warn">The znode has changed again since. An undo now would do this:</p>
          <Difference before={now ?? {}} after={before ?? {}} />
        </>
      )}
    </Form>
  );
}

function undoText({ kind, below, isPartial }: ChangeDetail): string {
  const count = `${isPartial ? 'up to ' : ''}${counted(below, 'znode')}`;
  const others = below === 0 ? '' : `, with ${count} deleted below it`;
  return {
    created: 'Undo deletes the znode',
    data: 'Undo writes the old data back',
    acl: 'Undo writes the old ACL back',
    deleted: `Undo creates the znode again${others}`,
  }[kind];
}
