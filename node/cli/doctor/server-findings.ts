/** Explains the state of the local server's process and ports, and what the servers report. */

import { hostLockName } from '../../../firmware-host/host/host-lock.ts';
import { formatBytes } from '../../../firmware-host/signals/flash-wear.ts';
import { type Findings, finding } from '../../admin/health/finding.ts';
import { formatHostPort } from '../../client/connect-string.ts';
import { sendFourLetterWord } from '../../client/four-letter-word.ts';
import type { ConfigReadResult } from '../../config/load-config.ts';
import { formatVolatileStorage, VOLATILE_VOTER_REASON } from '../../core/boards/board-format.ts';
import { formatServers } from '../../core/boards/domains.ts';
import { formatFailoverRisk } from '../../core/boards/failover-risks.ts';
import { describeRetained } from '../../core/bridge-report.ts';
import { formatExpiry, isExpiring } from '../../core/certificate-expiry.ts';
import { AWAITING_ALL_SERVERS } from '../../core/zab/amnesia.ts';
import { findCatchUp } from '../../ensemble/ensemble-status.ts';
import { explainLostQuorum } from '../../ensemble/lost-quorum.ts';
import { isMisledByOutsider, isStoppedOldCopy } from '../../ensemble/outsiders.ts';
import { probePort } from '../../ensemble/probe-port.ts';
import { srvrOf } from '../../ensemble/query-server.ts';
import { versionOf } from '../../ensemble/reported-members.ts';
import { readOrEmpty } from '../../formats/optional-files.ts';
import { shellQuote } from '../../formats/shell-quote.ts';
import { findVolatileData } from '../../log/volatile-data.ts';
import type { LocalServer, Unit } from '../../management/board/local-server.ts';
import { describeProcess, findServerOn } from '../../management/board/processes.ts';
import { listLocalPorts } from '../../management/checks/port-findings.ts';
import {
  boardOf,
  hasResponded,
  QUERY_TIMEOUT_MS,
  type Survey,
  viewOf,
} from '../../management/members/survey.ts';
import { exitCodeTable } from '../../runtime/exit-codes.ts';
import { changeFindings } from './change-findings.ts';
import { RUN_DOCTOR_THERE } from './network-findings.ts';

const TREE_WARNING_SHARE = 0.8;
const TREE_ERROR_SHARE = 0.95;
const BROKER_PORTS: Readonly<Record<string, number>> = {
  'mqtt:': 1883,
  'mqtts:': 8883,
  'ws:': 80,
  'wss:': 443,
};
/** systemd's `ExecMainCode` for a process that exited by itself. */
const EXITED = '1';
const DAMAGE_REMEDY = 'until this is fixed, keep all servers running; see docs/operate/recovery.md';

export function* processFindings(local: LocalServer, survey: Survey): Findings {
  const { config, sid, process, unit } = local;
  if (unit !== undefined && ['disabled', 'masked'].includes(unit.get('UnitFileState') ?? '')) {
    const text = 'the picket service is not enabled, so it does not start at boot';
    yield finding('warning', 'not-enabled', text, 'sudo systemctl enable picket');
  }
  if (!local.isRunning) return yield* stoppedFindings(local, survey);
  const otherFile = process?.configFile;
  const otherText = otherFile && readOrEmpty(`/proc/${process?.pid}/root${otherFile}`);
  if (otherText && otherText !== readOrEmpty(config.file)) {
    const text = `${config.dataDir} is in use by ${describeProcess(process?.pid)}`;
    const remedy = 'give each server its own dataDir, or examine the zoo.cfg of that process';
    yield finding('error', 'data-in-use', text, remedy);
    return;
  }
  yield* changeFindings(local, survey);
  const { ups, mainsLost } = config.supplies;
  const needsAgent = (ups ?? mainsLost ?? config.supervisorPort) !== undefined;
  const sockets = needsAgent || config.power.size > 0 ? readOrEmpty('/proc/net/unix') : '';
  if (sockets !== '' && !new RegExp(`@${hostLockName(config.dataDir)}\\b`).test(sockets)) {
    const text = 'no host agent is running, so the UPS, supervisor or relays in zoo.cfg are unused';
    yield finding('warning', 'host-agent', text, 'sudo systemctl enable --now picket-host');
  }
  const { own } = survey;
  const subject = sid === null ? 'the server' : `server ${sid}`;
  if (process?.state === 'T') {
    const text = `${subject} is frozen: a signal has stopped process ${process.pid}`;
    yield finding('error', 'not-responding', text, `sudo kill -CONT ${process.pid}`);
  } else if (own?.response.kind === 'noResponse') {
    const { tlsProblem } = own.response;
    const at = `its client port, ${formatHostPort(own.endpoint)}`;
    const ports = local.listeners.filter(({ pid }) => pid !== undefined && pid === process?.pid);
    const listens =
      ports.length === 0 ? '' : `; it listens on ${ports.map((it) => it.port).join(', ')}`;
    const [symptom, remedy] = {
      open: [
        `does not answer on ${at}: it is hung, or has too many connections`,
        `check maxClientCnxns (${config.maxClientCnxns} per address), maxCnxns and its log`,
      ],
      refused: [
        `refuses connections to ${at}${listens}`,
        'wait if it is loading its data. After a change, run picket restart. Check the firewall',
      ],
      silent: [`${at}, is blocked`, 'allow that port in the firewall'],
    }[own.port];
    const text = `${subject} is running, but ${symptom}`;
    if (tlsProblem === undefined) yield finding('error', 'not-responding', text, remedy);
    else yield finding('error', 'not-responding', `${subject}: ${tlsProblem}`);
  }
}

function* stoppedFindings(local: LocalServer, survey: Survey): Findings {
  const { config, sid, unit, user } = local;
  const reported = sid === null ? '' : (boardOf(survey, sid)?.reason ?? '');
  const exit = unit === undefined ? undefined : describeExit(unit);
  const reasons = [exit?.text, reported && `the other servers report: ${reported}`].filter(Boolean);
  const subject = sid === null ? 'the server on this board' : `server ${sid}, on this board,`;
  const start =
    unit === undefined
      ? `start it: picket server ${shellQuote(config.file)}`
      : 'read journalctl -u picket, then start it: sudo systemctl start picket';
  const userHint =
    user?.isGuessed && user.uid === 0
      ? ' (if the server does not run as root, run doctor again with --user)'
      : '';
  const remedy = `${exit?.remedy === undefined ? '' : `${exit.remedy}; `}${start}${userHint}`;
  const text = [`${subject} is not running`, ...reasons].join('; ');
  yield finding('error', 'not-running', text, remedy);
}

function describeExit(unit: Unit): { text: string; remedy?: string } | undefined {
  const status = Number(unit.get('ExecMainStatus'));
  if (unit.get('Result') === 'oom-kill') {
    const remedy = 'lower picket.tree.bytesMax, or stop other programs';
    return { text: 'the kernel killed it for lack of memory', remedy };
  }
  if (!(status > 0)) return undefined;
  if (unit.get('ExecMainCode') !== EXITED) return { text: `signal ${status} killed it` };
  const entry = exitCodeTable.find(({ code }) => code === status);
  const text = `it exited with code ${status}`;
  return entry === undefined
    ? { text }
    : { text: `${text}: ${entry.meaning}`, remedy: entry.remedy };
}

/** Names the processes that hold the ports which the local server needs. */
export function* portFindings(
  checked: ConfigReadResult,
  { config, sid, isRunning, process, listeners }: LocalServer,
  { own }: Survey,
): Findings {
  const takenPorts = checked.findings.warningDetails.flatMap(({ id }) => {
    return id?.code === 'port-in-use' ? [id.port] : [];
  });
  const ports = listLocalPorts(checked);
  const adminPort = config.http.admin?.port ?? 0;
  // Also check the default admin port, unless a Picket server holds it: if several servers share a
  // machine, it is normal that only the first one gets that port.
  const isUnlisted = adminPort !== 0 && !ports.some(({ port }) => port === adminPort);
  if (isUnlisted && findServerOn(adminPort, listeners) === undefined) {
    const keys = { portKey: 'admin.serverPort', hostKey: '', host: '' };
    ports.push({ purpose: 'admin', port: adminPort, ...keys, isOptional: true });
  }
  // In a container, even root may not see the server's sockets. Its ports would then look taken.
  const seesOwnPorts = process !== undefined && listeners.some(({ pid }) => pid === process.pid);
  for (const { purpose, port, portKey, isOptional } of ports) {
    const holders = listeners.filter((it) => it.port === port).map(({ pid }) => pid);
    const isHeldByOther = seesOwnPorts && holders.length > 0 && !holders.includes(process?.pid);
    if (!(isRunning ? isHeldByOther && isOptional : takenPorts.includes(port))) continue;
    const holder = describeProcess(holders.length === 1 ? holders[0] : undefined);
    const otherSid = findServerOn(port, listeners)?.sid ?? viewOf(own)?.askedSid;
    const text = `the ${purpose} port ${port} is in use by ${holder}`;
    if (purpose === 'election' && otherSid === sid) {
      const duplicate = `myid is ${sid}, but another server already runs with that id: ${text}`;
      const remedy =
        `write this server's own id into ${config.dataDir}/myid. If the other process is an ` +
        'old instance of this server, such as one started before dataDir changed, stop it instead';
      yield finding('error', 'duplicate-id', duplicate, remedy);
    } else {
      const remedy = `stop that process, or change ${portKey}`;
      yield finding(isOptional ? 'warning' : 'error', 'port-in-use', text, remedy);
    }
  }
}

/** Findings from the servers' reports on themselves and each other. */
export function* reportedFindings(local: LocalServer, survey: Survey): Findings {
  const sids = new Set([...survey.views.keys(), ...survey.members.map(({ sid }) => sid)]);
  for (const sid of sids) {
    const isSelf = sid === local.sid;
    const {
      role,
      health,
      reason = '',
      certificates = [],
      failoverRisk,
      volatileStorage,
      dataProblem,
      sensorProblem,
    } = boardOf(survey, sid) ?? {};
    const catchUp = findCatchUp(sid, [...survey.views.values()]);
    if (catchUp !== undefined) {
      const remedy = 'wait; see docs/reference/storage.md, "Catching up"';
      yield finding('warning', 'not-serving', `server ${sid} is catching up: ${catchUp}`, remedy);
    }
    // A server that waits for a repair reports a more precise reason below.
    if (dataProblem && survey.views.get(sid)?.data?.state !== 'waiting')
      yield finding('error', 'data', `server ${sid}: ${dataProblem}`, DAMAGE_REMEDY);
    // `picket check` covers this board, unless the server sees other mounts.
    if (volatileStorage && !(isSelf && findVolatileData(local.config).length > 0)) {
      const text = formatVolatileStorage(`the data of server ${sid}`, volatileStorage);
      yield finding('warning', 'data-volatile', text);
    }
    if (failoverRisk)
      yield finding('error', 'failover-risk', formatFailoverRisk(sid, failoverRisk));
    const where = isSelf ? '' : ' on that board';
    if (sensorProblem) {
      const ignore = 'to do without it, set picket.fault.SIGNAL=off and run sudo picket restart';
      const remedy = `check its driver or the host agent, and run picket board${where}; ${ignore}`;
      yield finding('warning', 'peer-board', `server ${sid}: ${sensorProblem}`, remedy);
    }
    const hasBoardFault = health === 'degraded' && reason !== VOLATILE_VOTER_REASON;
    if (role === 'waiting' || (hasBoardFault && role !== 'offline')) {
      const text = `server ${sid} is ${role === 'waiting' ? 'not voting' : 'degraded'}: ${reason}`;
      const remedy = `fix the fault; to see the readings, run picket board${where}`;
      // Use `peer-board` even for this server, so that local sensor and disk tests rank higher.
      yield finding('error', 'peer-board', text, remedy);
    }
    for (const { key, subject, expiresAtMs } of certificates) {
      const nowMs = survey.views.get(sid)?.timeMs ?? Date.now();
      if (isSelf || !isExpiring(expiresAtMs, nowMs)) continue;
      const certificate = `the certificate ${subject} in ${key} of server ${sid}`;
      const text = `${certificate} ${formatExpiry(expiresAtMs - nowMs)}`;
      const remedy = 'renew it: see docs/operate/tls.md, "Renewal"';
      yield finding(expiresAtMs < nowMs ? 'error' : 'warning', 'certificate', text, remedy);
    }
  }
  const lostQuorum = [...lostQuorumFindings(local, survey)];
  yield* lostQuorum;
  const isExplained = lostQuorum.length > 0 && survey.outsiderSids !== undefined;
  const sidsByReason = new Map<string, number[]>();
  for (const { askedSid, waitsFor, reconfigured, mqtt, leaderSid } of survey.views.values()) {
    const isMisled = isExplained && isMisledByOutsider(waitsFor);
    if (waitsFor !== undefined && !isMisled && !findCatchUp(askedSid, [...survey.views.values()])) {
      const text = `server ${askedSid} is not serving: ${waitsFor}`;
      const step =
        askedSid === local.sid ? 'run picket doctor on another board too' : RUN_DOCTOR_THERE;
      const remedy = `if this lasts, ${step}. See docs/troubleshooting.md, "No leader"`;
      yield finding('error', 'not-serving', text, remedy);
    }
    if (reconfigured?.isMember === false) {
      const text = `server ${askedSid} is not among the current members, and has no vote`;
      const remedy = 'add it with picket members add, or stop it';
      yield finding('warning', 'members-differ', text, remedy);
    }
    if (mqtt?.retained?.reason) {
      const severity = mqtt.retained.state === 'diverged' ? 'warning' : 'note';
      yield finding(severity, 'mqtt-retained', `the MQTT ${describeRetained(mqtt.retained)}`);
    }
    if (!mqtt?.reason || (leaderSid === null && mqtt.state === 'paused')) continue;
    sidsByReason.set(mqtt.reason, [...(sidsByReason.get(mqtt.reason) ?? []), askedSid]);
  }
  for (const [reason, bridgeSids] of sidsByReason) {
    const servers = formatServers(bridgeSids.sort((a, b) => a - b));
    const remedy = 'check that the broker runs; then check picket.mqtt.url, the login and the ACL';
    const text = `the MQTT bridge of ${servers} has a problem: ${reason}`;
    yield finding('error', 'mqtt', text, remedy);
  }
  for (const { sid, contact } of survey.members) {
    if (srvrOf(contact?.response).kind !== 'notServing') continue;
    yield finding('error', 'not-serving', `server ${sid} is not serving`, 'read its log');
  }
}

function* lostQuorumFindings({ config, sid: ownSid }: LocalServer, survey: Survey): Findings {
  const views = [...survey.views.values()];
  // The local server may have missed the last change of voters.
  const [view] = views.sort((a, b) => versionOf(b) - versionOf(a));
  if (view === undefined || survey.leaderView !== undefined || view.hasGroups) return;
  if (views.some((it) => it.foreignServers || it.waitsFor?.includes(AWAITING_ALL_SERVERS))) return;
  // A recovery must not start from this board.
  if (views.some(isStoppedOldCopy)) return;
  const voters = view.boards.filter(({ isObserver }) => !isObserver).map(({ sid }) => sid);
  const mayRun = (sid: number): boolean => {
    const member = survey.members.find((it) => it.sid === sid);
    const isReachable = member?.ports?.election === 'open' || hasResponded(member?.contact);
    return sid === ownSid || isReachable || member?.isLookupUnfinished === true;
  };
  const missing = voters.filter((sid) => !survey.views.has(sid) && !mayRun(sid));
  const lost = explainLostQuorum(voters, missing, survey.outsiderSids);
  if (lost === null) return;
  const recovery = `If that is impossible, ${lost.recovery} ${shellQuote(config.file)}`;
  const text = `the quorum is lost: ${lost.reason}`;
  yield finding('error', 'not-serving', text, `${lost.restart}. ${recovery}`);
}

export async function treeFindings({ isRunning }: LocalServer, { own }: Survey): Promise<Findings> {
  if (!isRunning || own === undefined || !hasResponded(own)) return [];
  const text = await sendFourLetterWord('room', { ...own.endpoint, timeoutMs: QUERY_TIMEOUT_MS });
  const [, bytes, bytesMax] = /^tree_bytes\t(\d+)\ntree_bytes_max\t(\d+)$/m.exec(text) ?? [];
  const share = Number(bytes) / Number(bytesMax);
  if (!(share >= TREE_WARNING_SHARE)) return [];
  const usage = `${formatBytes(Number(bytes))} of ${formatBytes(Number(bytesMax))}`;
  const problem = `the tree uses ${usage} of memory; at that limit, writes fail with SystemError`;
  const remedy = 'delete znodes, or raise picket.tree.bytesMax';
  return [finding(share >= TREE_ERROR_SHARE ? 'error' : 'warning', 'tree-full', problem, remedy)];
}

/** Tests the broker's port, unless the local bridge is connected to it. */
export async function brokerFindings(local: LocalServer, survey: Survey): Promise<Findings> {
  const { mqtt } = local.config;
  const state = local.isRunning ? viewOf(survey.own)?.mqtt?.state : undefined;
  const isConnected = state !== undefined && state !== 'disconnected' && state !== 'connecting';
  if (mqtt === undefined || isConnected || !URL.canParse(mqtt.url)) return [];
  const { hostname, port, protocol } = new URL(mqtt.url);
  const host = hostname.replace(/^\[|\]$/g, '');
  const address = { host, port: Number(port) || (BROKER_PORTS[protocol] ?? 0) };
  const result = await probePort(address);
  if (result === 'open') return [];
  const symptom = result === 'refused' ? 'refuses connections' : 'is unreachable';
  const text = `the MQTT broker at ${formatHostPort(address)} ${symptom}`;
  return [finding('error', 'mqtt', text, 'start the broker, or correct picket.mqtt.url')];
}
