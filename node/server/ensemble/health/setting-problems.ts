/** Compares the servers' settings, users, keys and versions. */

import { NOT_SET, SET } from '../../../common/config/config-text.ts';
import { hasTrait } from '../../../common/config/keys/key-traits.ts';
import {
  boardCommand,
  isTooOld,
  playbookCommand,
  run,
  settingRemedy,
  upgradeRemedy,
} from '../../../common/config/remedies.ts';
import { helpCommand } from '../../../common/formats/command-text.ts';
import { isServingRole } from '../../../core/boards/board-report.ts';
import { CLUSTER_TLS_STAGES } from '../../../core/boards/cluster-tls.ts';
import { formatServers } from '../../../core/boards/domains.ts';
import { type Finding, type Findings, finding } from '../../../core/boards/finding.ts';
import { Remedy } from '../../../core/boards/remedy.ts';
import {
  collect,
  describe,
  differs,
  groupByValue,
  leaderViewOf,
  type Reports,
  siteOf,
  type Values,
} from './reports.ts';

const SCHEMES_KEY = 'enforce.auth.schemes';
const USERS_KEY = 'picket.sasl.jaasFile';
/** For the keys whose reported value is more than the text of their line. */
const SUBJECTS: ReadonlyMap<string, string> = new Map([
  [SCHEMES_KEY, `the login required by sessionRequireClientSASLAuth or ${SCHEMES_KEY}`],
  [USERS_KEY, `the list of users and passwords in ${USERS_KEY}`],
]);

export function* settingProblems(reports: Reports): Findings {
  yield* valueProblems(reports);
  for (const check of [fingerprintProblems, stageProblems, linkProblems])
    yield* Array.from(check(reports), asPrivate);
  const { software, site } = reports;
  if (!differs(software)) return;
  const text = `the servers run different versions: ${describe(software)}`;
  const running = [...software.values()];
  const severity = running.some(isTooOld) ? 'error' : 'warning';
  yield finding(severity, 'versions-differ', text, upgradeRemedy(site, running));
}

function* valueProblems(reports: Reports): Findings {
  const { views, site } = reports;
  const keys = [...collect(reports, (it) => it.settings).values()].flatMap(Object.keys);
  for (const key of new Set(keys)) {
    if (key.startsWith('server.') || key === 'picket.cluster.tls') continue;
    // A setting may be unknown to a server's version, but an absent group or weight is not set.
    const absent = hasTrait(key, 'member') ? NOT_SET : undefined;
    const values = collect(reports, ({ settings }) => settings[key] ?? absent);
    if (!differs(values) || (key === 'picket.access' && haveSameMode(reports))) continue;
    const subject = SUBJECTS.get(key) ?? key;
    const text = `the servers' zoo.cfg files differ: ${subject} is ${describe(values)}`;
    const edit = run(boardCommand(site, 'restart'), 'use the same value everywhere, and then run');
    if (hasTrait(key, 'member')) yield finding('error', 'members-differ', text, edit);
    else if (hasTrait(key, 'linkProtection')) {
      // These keys are changed in a rolling restart, during which they may safely differ.
      const isError = key === 'picket.cluster.keyFile' || views.some((it) => it.refusals);
      yield asPrivate(finding(isError ? 'error' : 'warning', 'protection-differs', text, edit));
    } else {
      const it = finding('warning', 'settings-differ', text, sameValueRemedy(key, values, reports));
      yield hasTrait(key, 'access') ? asPrivate(it) : it;
    }
  }
}

/** The tree can close the servers whose key does not. */
function haveSameMode({ views }: Reports): boolean {
  return new Set(views.map(({ access = 'open' }) => access)).size <= 1;
}

function sameValueRemedy(key: string, values: Values, reports: Reports): Remedy {
  const { site } = reports;
  if (key === USERS_KEY) {
    return new Remedy(
      run(boardCommand(site, 'user list'), 'on any board, list the users with'),
      run(
        boardCommand(site, 'user add NAME --password-file -'),
        'then store each that differs for all boards',
      ),
      run(boardCommand(site, 'user remove NAME'), 'or remove it from all'),
    );
  }
  if (site.installation === 'ansible') return run(playbookCommand('site'));
  const groups = new Map(groupByValue(values));
  const open = groups.get(NOT_SET) ?? [];
  if (key === SCHEMES_KEY && groups.has('sasl') && open[0] !== undefined) {
    const where = `on ${formatServers(open)}`;
    // With the keys that the others use, so that the files agree too.
    const settings = reports.views.some((it) => it.lines[SCHEMES_KEY])
      ? `enforce.auth.enabled=true ${SCHEMES_KEY}=sasl`
      : 'sessionRequireClientSASLAuth=true';
    return settingRemedy(siteOf(reports, open[0]), settings, where);
  }
  const list = boardCommand(site, 'config list');
  return run(list, 'on a board with the right value, this prints the command for the others');
}

function* fingerprintProblems(reports: Reports): Findings {
  const { views } = reports;
  // Fingerprints are comparable only under one cluster key, which servers verify with their leader.
  const sharesKey = views.every((it) => it.leaderSid !== null && it.otherKeySids === undefined);
  const skipped: string[] = [];
  for (const key of new Set(views.flatMap((it) => Object.keys(it.fingerprints)))) {
    const values = collect(reports, (it) => it.fingerprints?.[key]);
    for (const { askedSid, activeJaasUsers } of views)
      if (key === USERS_KEY && activeJaasUsers) values.set(askedSid, activeJaasUsers);
    const variants = groupByValue(values).flatMap(([value]) => (value === NOT_SET ? [] : value));
    const hasVariants = sharesKey && !variants.includes(SET) && variants.length > 1;
    for (const [sid, value] of values) {
      const letter = (10 + variants.indexOf(value)).toString(36).toUpperCase();
      if (value !== NOT_SET) values.set(sid, hasVariants ? `variant ${letter}` : SET);
    }
    if (differs(values)) {
      const text = `the servers differ: ${SUBJECTS.get(key) ?? key} is ${describe(values)}`;
      yield finding('warning', 'settings-differ', text, sameValueRemedy(key, values, reports));
    } else if (values.size > 1 && (variants.length > 1 || variants.includes(SET)))
      skipped.push(key);
  }
  if (skipped.length === 0) return;
  const condition =
    'every server has a leader, the same random key in picket.cluster.keyFile and no second key';
  const text = `${skipped.join(', ')} can be compared only while ${condition}`;
  yield finding('note', 'not-examined', text, 'compare the files');
}

function* stageProblems(reports: Reports): Findings {
  const stages = collect(reports, (it) => it.settings['picket.cluster.tls']);
  for (const { sid, clusterTls } of reports.boards)
    if (clusterTls !== undefined && !stages.has(sid)) stages.set(sid, clusterTls);
  let notes = '';
  for (const [sid, software] of reports.software) {
    if (stages.has(sid) || !software.startsWith('Apache ')) continue;
    stages.set(sid, 'off');
    notes += `; server ${sid} runs ${software}, which lacks this key`;
  }
  if (!differs(stages)) return;
  const order: readonly string[] = CLUSTER_TLS_STAGES;
  const stageIndexes = [...stages.values()].map((it) => order.indexOf(it));
  const areAdjacent = Math.max(...stageIndexes) - Math.min(...stageIndexes) <= 1;
  const text = `the TLS stages differ: picket.cluster.tls is ${describe(stages)}${notes}`;
  const remedy = areAdjacent
    ? `finish the change: see ${helpCommand('operate/tls#stages')}`
    : 'only adjacent stages of off, accept, prefer and require can connect; use the same one';
  yield finding(areAdjacent ? 'warning' : 'error', 'protection-differs', text, remedy);
}

function* linkProblems({ views, site }: Reports): Findings {
  for (const { askedSid, refusals = [] } of views) {
    const remedy = `see ${helpCommand('reference/diagnostics#failed-handshakes')}`;
    for (const it of refusals)
      yield finding('error', 'handshake', `server ${askedSid} ${it}`, remedy);
  }
  // Servers compare their keys with the leader's, so only it knows which key is in the minority.
  const leader = leaderViewOf(views);
  const isLeader = leader !== undefined && leader.askedSid === leader.leaderSid;
  for (const { askedSid, otherKeySids, boards } of isLeader ? [leader] : views) {
    if (otherKeySids === undefined) continue;
    const serving = boards.filter(({ role }) => isServingRole(role)).map(({ sid }) => sid);
    const sameKeySids = isLeader ? serving.filter((it) => !otherKeySids.includes(it)) : [askedSid];
    const [minority, majority] = [otherKeySids, sameKeySids]
      .sort((a, b) => a.length - b.length)
      .map(formatServers);
    const text = `the cluster key of ${minority} differs from that of ${majority}`;
    const remedy = run(
      boardCommand(site, 'restart'),
      "they ignore each other's dying gasps; copy the same picket.cluster.keyFile to every " +
        'board, and then run',
    );
    yield finding('error', 'key-differs', text, remedy);
  }
}

function asPrivate(it: Finding): Finding {
  return { ...it, isPrivate: true };
}
