/** Compares members, security settings, keys, data, clocks and versions across the servers. */

import path from 'node:path';
import { type Findings, finding } from '../../admin/health/finding.ts';
import type { BrdsResponse } from '../../admin/words/boards.ts';
import { parseSoftware } from '../../client/srvr-response.ts';
import { NOT_SET, SET, type SharedSettings, sharedSettings } from '../../config/config-text.ts';
import { findSimilarDomains } from '../../config/keys/domain-keys.ts';
import { formatAge } from '../../core/boards/board-format.ts';
import { isServingRole } from '../../core/boards/board-report.ts';
import { CLUSTER_TLS_STAGES } from '../../core/boards/cluster-tls.ts';
import { formatServers } from '../../core/boards/domains.ts';
import { isAnyAddress } from '../../core/zab/membership/client-address.ts';
import { formatVoters } from '../../core/zab/voter-list.ts';
import { srvrOf } from '../../ensemble/query-server.ts';
import { reportedDomains, serversOf, versionOf } from '../../ensemble/reported-members.ts';
import { statOf } from '../../formats/optional-files.ts';
import { shellQuote } from '../../formats/shell-quote.ts';
import { OsDisk } from '../../log/os-disk.ts';
import type { LocalServer } from '../../management/board/local-server.ts';
import {
  type Contact,
  isEnsembleHealthy,
  lookUp,
  type Survey,
} from '../../management/members/survey.ts';
import { packageVersion } from '../../management/package-files.ts';
import { peekEnsembleId } from '../../replica/ensemble-file.ts';
import { explainSplitBrain } from '../../runtime/data-advice.ts';

/** One value for each server that reported it. */
type Values = ReadonlyMap<number, string>;

const CLOCK_TOLERANCE_MS = 5000;
const DAY_MS = 86_400_000;
export const MEMBER_KEY = /^(server|group|weight)\./;
const SECURITY_KEY = /^(picket\.cluster\.|sslQuorum$|portUnification$|quorum\.auth\.)/;
/** For the keys whose reported value is more than the text of their line. */
const SUBJECTS: ReadonlyMap<string, string> = new Map([
  [
    'enforce.auth.schemes',
    'the login required by sessionRequireClientSASLAuth or enforce.auth.schemes',
  ],
  ['picket.sasl.jaasFile', 'the list of users and passwords in picket.sasl.jaasFile'],
]);
const SAME_VALUE_REMEDY =
  'use the same value everywhere, and run sudo picket restart after a change';
const CLOCK_REMEDY =
  'set the clock, and check NTP with timedatectl. Certificates, logs and znode times depend on it';

export async function settingFindings(local: LocalServer, survey: Survey): Promise<Findings> {
  const { config, sid } = local;
  const settings = new Map<number, SharedSettings>();
  const versions = new Set<number>();
  if (sid !== null && survey.views.get(sid)?.settings === undefined) {
    settings.set(sid, sharedSettings(config));
    versions.add(config.configVersion);
  }
  for (const view of survey.views.values()) {
    if (view.settings === undefined) continue;
    settings.set(view.askedSid, view.settings);
    versions.add(versionOf(view));
  }
  // Skip the comparison if a server has missed a reconfiguration: it catches up when it joins.
  const isCatchingUp = config.reconfigEnabled && versions.size > 1;
  const members = isCatchingUp ? [] : await memberFindings(settings, survey);
  const unreported =
    survey.members.length > 1 ? unreportedFindings([...survey.views.values()]) : [];
  return [
    ...members,
    ...valueFindings(settings, survey),
    ...fingerprintFindings(survey),
    ...unreported,
    ...domainFindings(survey),
  ];
}

/** With automatic voters, a file may have only its own domains, so `check` sees no others. */
function domainFindings({ leaderView }: Survey): Findings {
  const similar = findSimilarDomains(reportedDomains(leaderView?.boards ?? []));
  return Array.from(similar, ({ text }) => finding('warning', 'settings-differ', text));
}

export function* unreportedFindings(
  views: Pick<BrdsResponse, 'askedSid' | 'settings'>[],
): Findings {
  const sids = views.flatMap(({ askedSid, settings = {} }) =>
    'skipACL' in settings ? [] : askedSid,
  );
  if (sids.length === 0) return;
  const subject = `the access settings and logins of ${formatServers(sids.sort((a, b) => a - b))}`;
  const text = `${subject} were not compared, because Picket 0.3.0 and earlier do not report them`;
  yield finding('note', 'not-examined', text, 'compare the zoo.cfg files, or finish the upgrade');
}

async function memberFindings(
  settings: ReadonlyMap<number, SharedSettings>,
  survey: Survey,
): Promise<Findings> {
  const lists = mapValues(settings, serversOf);
  const remedy =
    'use the same server.N lines everywhere, and run sudo picket restart after a change';
  const voters = new Map<number, string>();
  for (const { askedSid, voters: reported } of survey.views.values()) {
    if (reported.own === '') continue;
    for (const { sid, voters: list } of reported.others) {
      if (!survey.views.has(sid)) voters.set(sid, formatVoters(list));
    }
    voters.set(askedSid, formatVoters(reported.own));
  }
  const ids = mapValues(lists, (list) => list.map(({ sid }) => sid).join(', ') || 'empty');
  const voterCounts = mapValues(
    lists,
    (list) => list.filter((it) => it.role === 'participant').length,
  );
  const isReconfigured = [...survey.views.values()].some((it) => it.reconfigured !== undefined);
  if (differs(voters) && !isReconfigured) {
    const text = `the servers' zoo.cfg files differ: the voters are ${describe(voters)}`;
    return [finding('error', 'members-differ', text, remedy)];
  }
  if (differs(ids)) {
    // A difference in observers alone is only a warning: voters also admit unlisted observers.
    const severity = differs(mapValues(voterCounts, String)) ? 'error' : 'warning';
    const text = `the servers' zoo.cfg files differ: the server list is ${describe(ids)}`;
    return [finding(severity, 'members-differ', text, remedy)];
  }
  const hosts = new Set([...lists.values()].flat().map(({ host }) => host));
  const addresses = new Map(
    await Promise.all([...hosts].map(async (host) => [host, (await lookUp(host))?.[0]] as const)),
  );
  return survey.members.flatMap(({ sid }) => {
    const lines = new Map<number, string>();
    const targets = new Set<string>();
    const portsAndRoles = new Set<string>();
    for (const [reporter, list] of lists) {
      const server = list.find((it) => it.sid === sid);
      if (server === undefined) continue;
      const { host, quorumPort, electionPort, role } = server;
      const portsAndRole = `${quorumPort}:${electionPort}${role === 'observer' ? ':observer' : ''}`;
      lines.set(reporter, `${host}:${portsAndRole}`);
      portsAndRoles.add(portsAndRole);
      if (!isAnyAddress(host)) targets.add(addresses.get(host) ?? host);
    }
    if (portsAndRoles.size <= 1 && targets.size <= 1) return [];
    const text = `the servers' zoo.cfg files differ: server.${sid} is ${describe(lines)}`;
    // Not an error while the ensemble works: the lines may differ on purpose, as behind NAT.
    return [
      finding(isEnsembleHealthy(survey) ? 'warning' : 'error', 'members-differ', text, remedy),
    ];
  });
}

function* valueFindings(settings: ReadonlyMap<number, SharedSettings>, survey: Survey): Findings {
  const keys = new Set([...settings.values()].flatMap(Object.keys));
  for (const key of keys) {
    if (key.startsWith('server.')) continue;
    const values = new Map<number, string>();
    for (const [sid, { [key]: value }] of settings) {
      if (value !== undefined || MEMBER_KEY.test(key)) values.set(sid, value ?? NOT_SET);
    }
    if (key === 'picket.cluster.tls') {
      yield* stageFindings(values, survey);
      continue;
    }
    if (!differs(values)) continue;
    const subject = SUBJECTS.get(key) ?? key;
    const text = `the servers' zoo.cfg files differ: ${subject} is ${describe(values)}`;
    if (MEMBER_KEY.test(key)) yield finding('error', 'members-differ', text, SAME_VALUE_REMEDY);
    else if (SECURITY_KEY.test(key)) {
      // These keys are changed in a rolling restart, during which they may safely differ.
      const isRefused = [...survey.views.values()].some((it) => it.refusals !== undefined);
      const severity = isRefused || key === 'picket.cluster.keyFile' ? 'error' : 'warning';
      yield finding(severity, 'protection-differs', text, SAME_VALUE_REMEDY);
    } else yield finding('warning', 'settings-differ', text, SAME_VALUE_REMEDY);
  }
  for (const { askedSid, refusals = [] } of survey.views.values()) {
    for (const it of refusals) yield finding('error', 'handshake', `server ${askedSid} ${it}`);
  }
}

function* fingerprintFindings({ views }: Survey): Findings {
  const all = [...views.values()];
  // Fingerprints are comparable only under one cluster key, which servers verify with their leader.
  const sharesKey = all.every((it) => it.leaderSid !== null && it.otherKeySids === undefined);
  const skipped: string[] = [];
  for (const key of new Set(all.flatMap((it) => Object.keys(it.fingerprints ?? {})))) {
    const values = new Map<number, string>();
    for (const { askedSid, fingerprints: { [key]: value } = {} } of all) {
      if (value !== undefined) values.set(askedSid, value);
    }
    const variants = groupByValue(values).flatMap(([value]) => (value === NOT_SET ? [] : value));
    const isComparable = sharesKey && !variants.includes(SET);
    const labels = mapValues(values, (value) => {
      if (value === NOT_SET) return value;
      const letter = (10 + variants.indexOf(value)).toString(36).toUpperCase();
      return isComparable && variants.length > 1 ? `variant ${letter}` : SET;
    });
    if (differs(labels)) {
      const text = `the servers differ: ${SUBJECTS.get(key) ?? key} is ${describe(labels)}`;
      yield finding('warning', 'settings-differ', text, SAME_VALUE_REMEDY);
    } else if (values.size > 1 && (variants.length > 1 || variants.includes(SET)))
      skipped.push(key);
  }
  if (skipped.length === 0) return;
  const condition =
    'every server has a leader, the same random key in picket.cluster.keyFile and no second key';
  const text = `${skipped.join(', ')} can be compared only while ${condition}`;
  yield finding('note', 'not-examined', text);
}

/**
 * Servers compare their cluster keys with the leader's, so only the leader's report shows which key
 * is in the minority.
 */
export function* clusterKeyFindings({ views, leaderView }: Survey): Findings {
  const isLeader = leaderView !== undefined && leaderView.askedSid === leaderView.leaderSid;
  for (const { askedSid, otherKeySids, boards } of isLeader ? [leaderView] : views.values()) {
    if (otherKeySids === undefined) continue;
    const serving = boards.filter(({ role }) => isServingRole(role)).map(({ sid }) => sid);
    const sameKeySids = isLeader
      ? serving.filter((sid) => !otherKeySids.includes(sid))
      : [askedSid];
    const [minority, majority] = [otherKeySids, sameKeySids]
      .sort((a, b) => a.length - b.length)
      .map(formatServers);
    const text = `the cluster key of ${minority} differs from that of ${majority}`;
    const remedy =
      "they ignore each other's dying gasps; copy the same picket.cluster.keyFile to every " +
      'board, and run sudo picket restart after a change';
    yield finding('error', 'key-differs', text, remedy);
  }
}

function* stageFindings(reported: Values, { members, leaderView }: Survey): Findings {
  const stages = new Map(reported);
  for (const { sid, clusterTls } of leaderView?.boards ?? []) {
    if (clusterTls !== undefined && !stages.has(sid)) stages.set(sid, clusterTls);
  }
  const withoutClusterTls = members.filter(
    (it) => !stages.has(it.sid) && lacksClusterTls(it.contact),
  );
  for (const { sid } of withoutClusterTls) stages.set(sid, 'off');
  if (!differs(stages)) return;
  const order: readonly string[] = CLUSTER_TLS_STAGES;
  const stageIndexes = [...stages.values()].map((it) => order.indexOf(it));
  const areAdjacent = Math.max(...stageIndexes) - Math.min(...stageIndexes) <= 1;
  const notes = withoutClusterTls.map(({ sid, contact }) => {
    return `; server ${sid} runs ${softwareOf(contact)}, a version without this key`;
  });
  const text = `the TLS stages differ: picket.cluster.tls is ${describe(stages)}${notes.join('')}`;
  const remedy = areAdjacent
    ? 'finish the change: see docs/operate/tls.md, "Stages"'
    : 'only adjacent stages of off, accept, prefer and require can connect; use the same one';
  yield finding(areAdjacent ? 'warning' : 'error', 'protection-differs', text, remedy);
}

export function* ensembleIdFindings(local: LocalServer, survey: Survey): Findings {
  const { config, sid } = local;
  for (const { ensembleId, splitBrain } of survey.views.values()) {
    if (splitBrain === undefined) continue;
    const { reason, remedy } = explainSplitBrain(ensembleId, splitBrain);
    yield finding('error', 'split-brain', reason, remedy);
    return;
  }
  const ids = new Map<number, string>();
  for (const view of survey.views.values()) {
    for (const other of view.foreignServers ?? []) ids.set(other.sid, other.ensembleId);
    if (view.ensembleId !== undefined) ids.set(view.askedSid, view.ensembleId);
  }
  const stored = sid === null || ids.has(sid) ? null : peekEnsembleId(new OsDisk(), config);
  if (sid !== null && stored !== null) ids.set(sid, stored);
  if (!differs(ids)) return;
  const groups = groupByValue(ids);
  const [first, second] = groups;
  const isTied = first?.[1].length === second?.[1].length;
  // Trust the id that `picket recover` created over the leader's or the majority's: lost boards
  // that return can outnumber the survivors and elect a leader of their own.
  const recovered = [...survey.views.values()].find(
    ({ recovery, previousIds = recovery?.previousIds }) => {
      return groups.some(([id]) => previousIds?.includes(id));
    },
  );
  const correctId =
    (recovered ?? survey.leaderView)?.ensembleId ?? (isTied ? undefined : first?.[0]);
  const foreign = groups.flatMap(([id, sids]) => (id === correctId ? [] : sids));
  const subject =
    correctId === undefined
      ? 'the servers hold the data of different ensembles'
      : `the data of ${formatServers(foreign)} belongs to another ensemble`;
  const file = shellQuote(path.resolve(config.file));
  const unrecovered = foreign.filter(
    (it) => recovered?.recovery && recovered.boards.some((board) => board.sid === it),
  );
  const remedy =
    unrecovered.length > 0
      ? `stop ${formatServers(unrecovered)}, and run there: picket recover ${file}`
      : 'if a card is in the wrong board, put it back. Otherwise stop the server with the ' +
        `foreign data, and run on its board: picket set-aside ${file}`;
  yield finding('error', 'foreign-data', `${subject}: the id is ${describe(ids)}`, remedy);
}

/** `affectsCertificates`: a wrong date would explain why certificates are rejected. */
export function* clockFindings(
  local: LocalServer,
  survey: Survey,
  affectsCertificates: boolean,
): Findings {
  const ownOffsetMs = (local.isRunning ? survey.own?.clockOffsetMs : undefined) ?? 0;
  const clocks = [{ name: 'this board', offsetMs: ownOffsetMs }];
  for (const { sid, contact } of survey.members) {
    if (sid === local.sid || contact?.clockOffsetMs === undefined) continue;
    clocks.push({ name: `server ${sid}`, offsetMs: contact.clockOffsetMs });
  }
  const severityOf = (ms: number) => (affectsCertificates && ms > 60_000 ? 'error' : 'warning');
  // The reference is the median clock. With two clocks, it is the later one, because a board
  // without a clock battery falls behind.
  const referenceMs =
    clocks.map((it) => it.offsetMs).sort((a, b) => a - b)[clocks.length >> 1] ?? 0;
  for (const { name, offsetMs } of clocks) {
    const errorMs = Math.abs(offsetMs - referenceMs);
    if (errorMs <= CLOCK_TOLERANCE_MS) continue;
    const direction = offsetMs < referenceMs ? 'behind' : 'ahead of';
    // The measured offset is a lower bound and `formatAge` rounds down. Add a margin so that an
    // offset of exactly 2 h is not shown as less.
    const span = formatAge(errorMs + 900);
    const text = `the clock of ${name} is about ${span} ${direction} the other boards'`;
    yield finding(severityOf(errorMs), 'clock', text, CLOCK_REMEDY);
  }
  const behindMs = (statOf(import.meta.filename)?.mtimeMs ?? 0) - (Date.now() + ownOffsetMs);
  if (behindMs > DAY_MS) {
    const text = `the clock of this board is ${formatAge(behindMs)} behind Picket's file dates`;
    yield finding(severityOf(behindMs), 'clock', text, CLOCK_REMEDY);
  }
}

export function* versionFindings(local: LocalServer, survey: Survey): Findings {
  const installed = `Picket ${packageVersion()}`;
  const running = local.isRunning ? softwareOf(survey.own) : undefined;
  const versions = new Map(local.sid === null ? [] : [[local.sid, running ?? installed]]);
  for (const { sid, contact } of survey.members) {
    const software = sid === local.sid ? undefined : softwareOf(contact);
    if (software !== undefined) versions.set(sid, software);
  }
  const remedy = 'upgrade each board, and run sudo picket restart: see docs/operate/upgrading.md';
  if (differs(versions)) {
    const text = `the servers run different versions: ${describe(versions)}`;
    yield finding('warning', 'versions-differ', text, remedy);
  } else if (running !== undefined && running !== installed) {
    const text = `the server runs ${running}, but this command is from ${installed}`;
    yield finding('warning', 'versions-differ', text, remedy);
  }
}

/** Such as `Picket 0.3.0`; undefined if the server did not name its version. */
export function softwareOf(contact: Contact | undefined): string | undefined {
  const response = contact?.response;
  const software =
    response?.kind === 'boards'
      ? parseSoftware(response.boards.version)
      : srvrOf(response).software;
  return software && `${software.product} ${software.version}`;
}

function lacksClusterTls(contact: Contact | undefined): boolean {
  return /^(Apache |Picket 0\.[12]\.)/.test(softwareOf(contact) ?? '');
}

function mapValues<T, U>(map: ReadonlyMap<number, T>, convert: (value: T) => U): Map<number, U> {
  return new Map(Array.from(map, ([sid, value]) => [sid, convert(value)]));
}

function differs(values: Values): boolean {
  return new Set(values.values()).size > 1;
}

/** The most common value comes first. */
function groupByValue(values: Values): Array<readonly [value: string, sids: number[]]> {
  const sids = [...values.keys()].sort((a, b) => a - b);
  return [...new Set(values.values())]
    .map((value) => [value, sids.filter((sid) => values.get(sid) === value)] as const)
    .sort(([, a], [, b]) => b.length - a.length);
}

/** For example `off on server 3, but require on servers 1 and 2`: the exception comes first. */
function describe(values: Values): string {
  const parts = groupByValue(values).map(([value, sids]) => `${value} on ${formatServers(sids)}`);
  const [majority, ...exceptions] = parts;
  return `${exceptions.join(', ')}, but ${majority}`;
}
