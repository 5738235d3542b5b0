/** Operations with `picket allow` and `picket user`, and the check of whom each server admits. */
import fs from 'node:fs';
import { ExitCode } from '../../../node/server/runtime/exit-codes.ts';
import { Violation } from '../../../node/tools/lab/checkers/violation.ts';
import type { Board } from './board.ts';
import { choice, expectSuccess, type Operation, type Site } from './site.ts';
import { LAPTOP, USER, VISITORS, Visit, type Visitor } from './visitors.ts';

const [ANONYMOUS, ...LOGINS] = VISITORS as readonly [Visitor, ...Visitor[]];

export const allow: Operation = (site) =>
  site.admitted?.has(ANONYMOUS)
    ? change(site, ['allow', '--remove', LAPTOP], [], [ANONYMOUS])
    : change(site, ['allow', LAPTOP], [ANONYMOUS], []);

/** Adds the user, or replaces its password. */
export const userAdd: Operation = (site) => {
  const next = LOGINS.find((it) => !site.admitted?.has(it)) as Visitor;
  const file = `${site.env.run.dir}/${next.scheme}-password`;
  fs.writeFileSync(file, `${next.password}\n`, { mode: 0o600 });
  const others = LOGINS.filter((it) => it !== next);
  return change(site, ['user', 'add', USER, '--password-file', file], [next], others);
};

export const userRemove: Operation = (site) =>
  LOGINS.some((it) => site.admitted?.has(it))
    ? change(site, ['user', 'remove', USER], [], LOGINS)
    : [];

/** Call once the server has applied all changes. It gets no second chance. */
export async function checkAdmission(site: Site, board: Board): Promise<void> {
  if (!site.isJoined) return;
  const visits = await visit(site, board, VISITORS);
  for (const it of visits.values()) it.close();
  // A restore or a recovery brings back earlier lists, on which all servers must agree.
  site.admitted ??= new Set(visits.keys());
  const wrong = VISITORS.find((it) => visits.has(it) !== site.admitted?.has(it));
  site.count('checked: admissions', VISITORS.length);
  if (wrong === undefined) return;
  const verb = visits.has(wrong) ? 'admits' : 'refuses';
  throw new Violation('access', `server ${board.sid} ${verb} ${JSON.stringify(wrong)}`);
}

/** On each healthy board, also while another one is killed. */
function change(site: Site, args: string[], added: Visitor[], removed: readonly Visitor[]) {
  const run = async (board: Board, victim?: Board): Promise<void> => {
    const visits = await Promise.all(site.healthy.map((it) => visit(site, it, removed)));
    const line = [...args, '--config', board.files.config];
    const [first] = await Promise.all([
      board.picket(line, site.takeInterruption()),
      victim?.stop('SIGKILL').then(() => site.start(victim)),
    ]);
    const mayHaveApplied = first.code === null || (victim && first.code === ExitCode.unreachable);
    const result = mayHaveApplied ? await board.picket(line) : first;
    if (!(mayHaveApplied && /no user|not on the list/.test(result.text))) expectSuccess(result);
    for (const it of removed) site.admitted?.delete(it);
    for (const it of added) site.admitted?.add(it);
    const revoked = visits.flatMap((it) => [...it.values()]);
    const what = () => `the connections to close after picket ${args.join(' ')}`;
    await site.until('access', what, () => !revoked.some((it) => it.isConnected));
    for (const it of revoked) it.close();
  };
  return site.healthy.flatMap((board) => [
    choice([board.number], () => run(board)),
    ...site.healthy
      .filter((victim) => victim !== board && site.canSpare(victim))
      .map((victim) => choice([board.number, `kill${victim.number}`], () => run(board, victim))),
  ]);
}

/** The visits of those whom the server admits. */
async function visit(site: Site, board: Board, visitors: readonly Visitor[]) {
  const visits = new Map<Visitor, Visit>();
  for (const visitor of visitors) {
    const what = () => `server ${board.sid} to answer ${JSON.stringify(visitor)}`;
    await site.until('availability', what, async () => {
      const attempt = new Visit(board, visitor);
      const isAdmitted = await attempt.isAdmitted();
      if (isAdmitted) visits.set(visitor, attempt);
      else attempt.close();
      return isAdmitted !== undefined;
    });
  }
  return visits;
}
