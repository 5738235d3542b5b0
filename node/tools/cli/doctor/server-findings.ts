/** Explains the state of the local server's process and ports, and of its broker. */

import { formatHostPort } from '../../../client/session/connect-string.ts';
import { hasAgentDevices, needsFullAgent } from '../../../common/config/keys/host-keys.ts';
import type { ConfigReadResult } from '../../../common/config/load-config.ts';
import { boardCommand, settingRemedy, upgradeRemedy } from '../../../common/config/remedies.ts';
import { picket } from '../../../common/formats/command-text.ts';
import { attempt, readOrEmpty } from '../../../common/formats/optional-files.ts';
import { shellQuote } from '../../../common/formats/shell-quote.ts';
import { type Findings, finding } from '../../../core/boards/finding.ts';
import { probePort } from '../../../server/ensemble/probe-port.ts';
import { softwareOf } from '../../../server/ensemble/query-server.ts';
import { exitCodeTable } from '../../../server/runtime/exit-codes.ts';
import { predictStart } from '../../../storage/offline/start-prediction.ts';
import { isFullAgentRunning } from '../../management/board/host-agent.ts';
import type { LocalServer, Unit } from '../../management/board/local-server.ts';
import { wasNeverSetUp } from '../../management/board/new-card.ts';
import { describeProcess, findServerOn } from '../../management/board/processes.ts';
import { AGENT_UNIT, querySystemd } from '../../management/board/systemd.ts';
import { listLocalPorts } from '../../management/checks/port-findings.ts';
import { boardOf, type Survey, viewOf } from '../../management/members/survey.ts';
import { packageVersion } from '../../management/package-files.ts';
import { changeFindings } from './change-findings.ts';

const BROKER_PORTS: Readonly<Record<string, number>> = {
  'mqtt:': 1883,
  'mqtts:': 8883,
  'ws:': 80,
  'wss:': 443,
};
/** systemd's `ExecMainCode` for a process that exited by itself. */
const EXITED = '1';
/** Only a member knows how the ensemble was installed. */
const IF_MEMBER = 'if it replaces a member, follow the advice of picket status on another member';

export function* processFindings(local: LocalServer, survey: Survey): Findings {
  const { config, sid, process, unit } = local;
  // The check of the configuration reports this, and that the server would refuse to start.
  if (config.hasLeft && sid === null && predictStart(config).kind === 'refuse') return;
  if (unit?.get('UnitFileState') === 'disabled' && attempt(() => wasNeverSetUp(local))) {
    const remedy = `${IF_MEMBER}; for a new ensemble, run: ${boardCommand(config, 'init')}`;
    yield finding('error', 'not-running', 'this board was never set up', remedy);
    return;
  }
  if (unit !== undefined && ['disabled', 'masked'].includes(unit.get('UnitFileState') ?? '')) {
    const text = 'the picket service is not enabled, so it does not start at boot';
    const condition = config.servers.length > 0 ? '' : `${IF_MEMBER}; to keep it standalone, run: `;
    yield finding('warning', 'not-enabled', text, `${condition}sudo systemctl enable picket`);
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
  const [running, installed] = [softwareOf(survey.own?.response), `Picket ${packageVersion()}`];
  // Servers that differ from each other have their own finding.
  const isUniform = survey.members.every(
    ({ contact }) => (softwareOf(contact?.response) ?? running) === running,
  );
  if (running !== undefined && running !== installed && isUniform) {
    const text = `the server runs ${running}, but this command is from ${installed}`;
    yield finding('warning', 'versions-differ', text, upgradeRemedy(config, [running]));
  }
  yield* agentFindings(local);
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
    const more = `maxCnxns=${2 * config.maxCnxns}`;
    const [symptom, remedy] = {
      open: [
        `does not answer on ${at}: it is hung, or has too many connections`,
        `check maxClientCnxns (${config.maxClientCnxns} per address), maxCnxns and its log` +
          (config.maxCnxns > 0 ? `; for more clients, ${settingRemedy(config, more)}` : ''),
      ],
      refused: [
        `refuses connections to ${at}${listens}`,
        `wait if it is loading its data. After a change, run ${picket('restart')}. ` +
          'Check the firewall',
      ],
      silent: [`${at}, is blocked`, 'allow that port in the firewall'],
    }[own.port];
    const text = `${subject} is running, but ${symptom}`;
    if (tlsProblem === undefined) yield finding('error', 'not-responding', text, remedy);
    else yield finding('error', 'not-responding', `${subject}: ${tlsProblem}`);
  }
}

function* agentFindings({ config, unit }: LocalServer): Findings {
  if (isFullAgentRunning(config) !== false) return;
  const query = (word: string): string => (unit ? querySystemd(word, AGENT_UNIT).text : '');
  const [state, enablement] = [query('is-active'), query('is-enabled')];
  const unmask = enablement === 'masked' ? 'sudo systemctl unmask picket-host && ' : '';
  const start = `${unmask}sudo systemctl enable --now picket-host`;
  if (state === 'active') {
    const text =
      'zoo.cfg needs the full host agent, which starts only at the next restart of picket-host';
    if (needsFullAgent(config))
      yield finding('warning', 'host-agent', text, 'sudo systemctl restart picket-host');
  } else if (hasAgentDevices(config)) {
    const text = 'no host agent is running, so the UPS, supervisor or relays in zoo.cfg are unused';
    yield finding('warning', 'host-agent', text, start);
  } else if (/^(enabled|masked)$/.test(enablement) && /^(inactive|failed)$/.test(state)) {
    const text = "picket-host has stopped, so the server gets no readings from a Pi's firmware";
    yield finding('warning', 'host-agent', text, start);
  }
}

function* stoppedFindings(local: LocalServer, survey: Survey): Findings {
  const { config, sid, unit, user } = local;
  const reported = sid === null ? '' : (boardOf(survey, sid)?.reason ?? '');
  const exit = unit === undefined ? undefined : describeExit(unit);
  const reasons = [exit?.text, reported && `the other servers report: ${reported}`].filter(Boolean);
  const subject = sid === null ? 'the server on this board' : `server ${sid}, on this board,`;
  // `start` would join the restart backoff, and wait with it.
  const verb = unit?.get('ActiveState') === 'activating' ? 'restart' : 'start';
  const start =
    unit === undefined
      ? `start it: ${picket('server')} ${shellQuote(config.file)}`
      : `read journalctl -u picket, then start it: sudo systemctl ${verb} picket`;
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
