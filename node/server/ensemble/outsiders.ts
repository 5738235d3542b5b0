/**
 * Servers that answer at a member's address, but take no part in the ensemble: standalone ones,
 * those of another ensemble, and those that were started from an old image of their card.
 */

import { rejoinRemedy, type Site } from '../../common/config/remedies.ts';
import type { Advice } from '../../core/boards/board-format.ts';
import { isServingRole } from '../../core/boards/board-report.ts';
import { Remedy, renderRemedy } from '../../core/boards/remedy.ts';
import { OLD_COPY } from '../../storage/replica/start-decision.ts';
import type { BrdsResponse } from '../admin/words/boards.ts';
import { explainNewcomer, isDeliberate } from '../runtime/data-advice.ts';
import { isStandalone, serversOf, versionOf } from './reported-members.ts';

/** The part of a server's response that its files can stand in for. */
export type Profile = Pick<
  BrdsResponse,
  'askedSid' | 'ensembleId' | 'settings' | 'reconfigured' | 'splitBrain'
> &
  Partial<Pick<BrdsResponse, 'fingerprints'>>;

/** What has responded at the address of member `sid`. */
interface Responder {
  readonly sid: number;
  readonly host: string;
  readonly view: BrdsResponse;
}

export interface Outsider extends Responder, Advice {
  readonly kind: 'otherEnsemble' | 'servingOldCopy' | 'stoppedOldCopy';
}

/** `responders` includes the server `own`, if it runs. */
export function findOutsiders(
  own: Profile,
  responders: readonly Responder[],
  site: Site,
): Outsider[] {
  const hasLeader = responders.some(
    ({ sid, view }) =>
      view.leaderSid !== null &&
      (sid === own.askedSid || (view.ensembleId === own.ensembleId && !classify(view, own, true))),
  );
  const { boards = [] } = responders.find(({ sid }) => sid === own.askedSid)?.view ?? {};
  return responders.flatMap((it) => {
    // If the leader has this member, the query has reached another server than the member's.
    const isServing = boards.some(({ sid, role }) => sid === it.sid && isServingRole(role));
    const kind =
      it.sid === own.askedSid || isServing ? undefined : classify(it.view, own, hasLeader);
    if (kind === undefined) return [];
    // The steps to rejoin depend on the ensemble's installation, not on the outsider's.
    const its = { installation: site.installation, file: it.view.site.file };
    return { ...it, kind, ...explain(it, kind, its, hasLeader) };
  });
}

/** An outsider's refusal looks like that of a member with a wrong key. */
export function withoutRefusalsBy(
  outsiders: readonly Outsider[],
  view: BrdsResponse,
): BrdsResponse {
  const { refusals: _, refusedSids, ...rest } = view;
  return refusedSids?.every((sid) => outsiders.some((it) => it.sid === sid)) ? rest : view;
}

function classify(
  other: BrdsResponse,
  own: Profile,
  hasLeader: boolean,
): Outsider['kind'] | undefined {
  if (other.journal.isOldCopy) return 'stoppedOldCopy';
  if (own.splitBrain) return undefined;
  if (isStandalone(other)) return 'otherEnsemble';
  if (!own.ensembleId || !other.ensembleId) return undefined;
  const self = serversOf(own.settings).find(({ sid }) => sid === own.askedSid);
  // Only reconfiguration makes all servers spell an address alike.
  const isListed =
    self && other.reconfigurable
      ? serversOf(other.settings).some(
          ({ host, electionPort }) => host === self.host && electionPort === self.electionPort,
        )
      : other.askedSid !== own.askedSid && other.boards.some(({ sid }) => sid === own.askedSid);
  if (isListed) return undefined;
  if (other.ensembleId !== own.ensembleId)
    return isDeliberate(other, hasLeader) ? undefined : 'otherEnsemble';
  const isOlder = other.reconfigurable && versionOf(other) < versionOf(own);
  return isOlder && other.leaderSid !== null ? 'servingOldCopy' : undefined;
}

function explain(
  { sid, host, view }: Responder,
  kind: Outsider['kind'],
  site: Site,
  hasLeader: boolean,
): Advice {
  const board = `server ${sid} (${host})`;
  const steps = rejoinRemedy(site, true, view.site.installation);
  const there = `${hasLeader ? 'on' : 'restore the quorum first. Then, on'} that board,`;
  if (kind === 'stoppedOldCopy') {
    // The steps depend on its zoo.cfg, so that server knows them best.
    const remedy = (view.obstacle ? Remedy.from(view.obstacle) : steps).after(`${there} `);
    const reason = `${board} has stopped serving, because its ${OLD_COPY}`;
    return { reason, ...renderRemedy(remedy) };
  }
  if (view.reconfigurable)
    return explainNewcomer(board, kind === 'servingOldCopy', hasLeader, steps);
  const reason = isStandalone(view)
    ? `${board} runs standalone, with its own tree: its zoo.cfg has no other server`
    : `${board} belongs to another ensemble`;
  const first = site.installation === 'manual' ? `on that board, write ${sid} into myid,` : there;
  return { reason, ...renderRemedy(steps.after(`${first} `)) };
}
