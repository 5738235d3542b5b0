/**
 * Finds the boards that answer at a member's address, but take no part in its ensemble:
 * after `picket init` on a new card, or from an old image of their card.
 */

import { type Finding, finding } from '../../admin/health/finding.ts';
import type { BrdsResponse } from '../../admin/words/boards.ts';
import { formatServers } from '../../core/boards/domains.ts';
import { findServer } from '../../core/zab/membership/configuration.ts';
import { explainOutsider, isStoppedOldCopy, listsAddress } from '../../ensemble/outsiders.ts';
import { versionOf } from '../../ensemble/reported-members.ts';
import { OsDisk } from '../../log/os-disk.ts';
import type { LocalServer } from '../../management/board/local-server.ts';
import { indexViews, type Member, type Survey, viewOf } from '../../management/members/survey.ts';
import { unlessUnreadable } from '../../offline/picket-data.ts';
import { peekEnsembleId } from '../../replica/ensemble-file.ts';
import { EXPECTED_ELSEWHERE, isDeliberate, NEWCOMER_REMEDY } from '../../runtime/data-advice.ts';

export interface Newcomers {
  readonly findings: readonly Finding[];
  /** The survey without them, so that no other check takes their word against the members'. */
  readonly survey: Survey;
}

export function separateNewcomers(local: LocalServer, survey: Survey): Newcomers {
  const { config, sid } = local;
  const own = survey.views.get(sid ?? -1);
  const ownId = own?.ensembleId ?? unlessUnreadable(() => peekEnsembleId(new OsDisk(), config));
  const self = findServer(config, sid ?? -1);
  if (own?.isExpectedElsewhere) {
    const warning = finding('warning', 'foreign-data', EXPECTED_ELSEWHERE, NEWCOMER_REMEDY);
    return { findings: [warning], survey };
  }
  if (!ownId || self === undefined || !config.reconfigEnabled) return { findings: [], survey };
  const responses = survey.members.flatMap(({ contact }) => viewOf(contact) ?? []);
  const hasLeader = [own, ...responses].some(
    (it) => it?.ensembleId === ownId && it.leaderSid !== null && !isApart(it),
  );
  const newcomers = survey.members.filter(({ sid, contact }) => {
    const view = sid === self.sid ? undefined : viewOf(contact);
    if (view !== undefined && isStoppedOldCopy(view)) return true;
    if (view?.ensembleId === undefined || !isApart(view)) return false;
    if (view.ensembleId === ownId)
      return versionOf(view) < config.configVersion && !own?.splitBrain;
    return !isDeliberate(view, hasLeader);
  });
  if (newcomers.length === 0) return { findings: [], survey };
  const foreign = newcomers.flatMap(({ contact }) => viewOf(contact) ?? []);
  const refusedByNewcomer = newcomers.map((it) => `to ${formatServers([it.sid])}:`);
  const views = [...survey.views.values()].flatMap((view) => {
    if (foreign.includes(view)) return [];
    const { refusals = [], ...rest } = view;
    const others = refusals.filter((it) => !refusedByNewcomer.some((text) => it.includes(text)));
    return { ...rest, ...(others.length > 0 && { refusals: others }) };
  });
  return {
    findings: newcomers.flatMap((it) => describe(it, ownId, hasLeader)),
    survey: {
      ...survey,
      members: survey.members.filter((it) => !newcomers.includes(it)),
      ...indexViews(views),
      outsiderSids: newcomers.map((it) => it.sid),
    },
  };

  function isApart(view: BrdsResponse): boolean {
    const isListed = self !== undefined && listsAddress(view, self);
    return view.leaderSid !== null && view.reconfigurable !== undefined && !isListed;
  }
}

function describe({ sid, host, contact }: Member, ownId: string, hasLeader: boolean): Finding[] {
  const view = viewOf(contact);
  if (view === undefined) return [];
  const oldCopy = isStoppedOldCopy(view) ? 'stoppedOldCopy' : 'servingOldCopy';
  const outsider = view.ensembleId === ownId ? oldCopy : 'otherEnsemble';
  const { reason, remedy } = explainOutsider(`server ${sid} (${host})`, outsider, view, hasLeader);
  return [finding('error', 'foreign-data', reason, remedy)];
}
