/** Turns doctor's survey into the reports from which `findProblems` judges the ensemble. */
import { sharedSettings } from '../../../common/config/config-text.ts';
import { attempt } from '../../../common/formats/optional-files.ts';
import { BROKER_CERTIFICATE_KEY } from '../../../core/certificate-expiry.ts';
import type { Reports } from '../../../server/ensemble/health/reports.ts';
import {
  findOutsiders,
  type Profile,
  withoutRefusalsBy,
} from '../../../server/ensemble/outsiders.ts';
import { softwareOf } from '../../../server/ensemble/query-server.ts';
import { OsDisk } from '../../../storage/log/os-disk.ts';
import { findVolatileData } from '../../../storage/log/volatile-data.ts';
import { peekEnsembleId } from '../../../storage/replica/ensemble-file.ts';
import type { LocalServer } from '../../management/board/local-server.ts';
import {
  boardOf,
  hasResponded,
  indexViews,
  type Survey,
  viewOf,
} from '../../management/members/survey.ts';
import { packageVersion } from '../../management/package-files.ts';

/** The returned survey lacks the outsiders, so that no check takes their word for a member's. */
export function collectReports(
  local: LocalServer,
  whole: Survey,
): { reports: Reports; survey: Survey } {
  const { config, isRunning } = local;
  const own = ownProfile(local, whole);
  const responders = whole.members.flatMap(({ sid, host, contact }) => {
    const view = viewOf(contact);
    return view ? { sid, host, view } : [];
  });
  const outsiders = own ? findOutsiders(own, responders, config) : [];
  const views = [...whole.views.values()]
    .filter((view) => !outsiders.some((it) => it.view === view))
    .map((view) => withoutRefusalsBy(outsiders, view));
  const members = whole.members.filter(({ sid }) => !outsiders.some((it) => it.sid === sid));
  const survey = { ...whole, members, ...indexViews(views) };
  const sids = new Set([...survey.views.keys(), ...members.map(({ sid }) => sid)]);
  // `picket check` covers this board's files, unless the server sees other mounts.
  const isVolatile = findVolatileData(config).length > 0;
  const withoutChecked = (board: Reports['boards'][number]): typeof board => ({
    ...board,
    certificates: board.certificates?.filter(({ key }) => key === BROKER_CERTIFICATE_KEY) ?? [],
    ...(isVolatile && { volatileStorage: '' }),
  });
  const boards = [...sids]
    .flatMap((sid) => boardOf(survey, sid) ?? [])
    .map((board) => (board.sid === local.sid ? withoutChecked(board) : board));
  const mayRun = (sid: number): boolean => {
    const { ports, contact, isLookupUnfinished } = members.find((it) => it.sid === sid) ?? {};
    const isReachable =
      survey.views.has(sid) || ports?.election === 'open' || hasResponded(contact);
    return sid === local.sid || isReachable || isLookupUnfinished === true;
  };
  const software = new Map(local.sid === null ? [] : [[local.sid, `Picket ${packageVersion()}`]]);
  for (const { sid, contact } of members) {
    const name = softwareOf(contact?.response);
    if (name && (isRunning || sid !== local.sid)) software.set(sid, name);
  }
  const reports = {
    ...{ own, site: config, views, boards, outsiders, software },
    missingSids: views.flatMap((it) => it.boards.map(({ sid }) => sid)).filter((it) => !mayRun(it)),
    bridges: views.flatMap(({ askedSid: sid, mqtt }) => (mqtt ? { sid, ...mqtt } : [])),
    leaderSid: survey.leaderView?.leaderSid ?? null,
    nowMs: Date.now(),
  };
  return { reports, survey };
}

function ownProfile({ config, sid }: LocalServer, { views }: Survey): Profile | undefined {
  if (sid === null) return undefined;
  const view = views.get(sid);
  const ensembleId = attempt(() => peekEnsembleId(new OsDisk(), config));
  const version = config.configVersion.toString(16);
  return {
    askedSid: sid,
    settings: sharedSettings(config),
    ...(ensembleId && { ensembleId }),
    ...(view ?? { reconfigured: { version, matchesFile: true, isMember: true } }),
  };
}
