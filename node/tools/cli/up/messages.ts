/** The messages of `picket up`. */
import path from 'node:path';
import { DEFAULT_BASE } from '../../../common/config/keys/mqtt-base.ts';
import type { MqttConfig } from '../../../common/config/peer-config.ts';
import { shellQuote } from '../../../common/formats/shell-quote.ts';
import { pluralize } from '../../../core/quantities.ts';
import { childPath } from '../../../core/tree/path.ts';
import { pathToTopic } from '../../../server/mqtt/topics.ts';
import { exitCodeTable } from '../../../server/runtime/exit-codes.ts';
import { displayPath, picketInvocation } from '../../management/command/invocation.ts';
import type { Login } from './login.ts';
import { DIR_DEFAULT, majorityOf, type ServerPlan, type UpOptions, type UpPlan } from './plan.ts';
import type { ExitStatus, ServerChild } from './server-child.ts';

export function formatBanner(
  plan: UpPlan,
  processes: readonly ServerChild[],
  leader: number,
  login: Login,
): string {
  const peers = processes.map(({ server, pid }) => {
    const role = server.sid === leader ? 'leader' : '      ';
    return `  server ${server.sid}  ${role}  127.0.0.1:${server.clientPort}  pid ${pid}`;
  });
  const webUiUrls = plan.peers.map(({ webUiPort }) => `http://127.0.0.1:${webUiPort}/`);
  const isosUrls = plan.peers.map(({ registryPort }) => `http://127.0.0.1:${registryPort}/ISoS`);
  const [first] = plan.peers;
  return [
    '',
    `Picket is up: ${pluralize(plan.peers.length, 'server')}.`,
    ...peers,
    '',
    `Clients connect to  ${plan.connectString}`,
    `Try it              ${picketInvocation()} cli -server 127.0.0.1:${first?.clientPort}`,
    `Web UI              ${webUiUrls.join('  ')}`,
    `Web UI login        ${login.user}, password ${login.password}`,
    `Service registry    ${isosUrls.join('  ')}`,
    `Watch all changes   ${watchHint(plan)}`,
    ...setHint(plan),
    ...browserHints(plan),
    `Data and logs       ${displayPath(plan.dir)}`,
    ...killLeaderHint(plan, processes, leader),
    'Stop all            Ctrl-C',
    '',
  ].join('\n');
}

export function exitMessage(
  plan: UpPlan,
  child: ServerChild,
  status: ExitStatus,
  survivors: number[],
): string {
  const { server, pid } = child;
  const lines = [
    `server ${server.sid} (pid ${pid}) ${describeExit(status)}; ${survivorsText(plan, survivors)}`,
  ];
  if (status.signal === null) lines.push(`  its log:  ${displayPath(server.logFile)}`);
  lines.push(`  restart it in another terminal:  ${restartCommand(server)}`);
  return lines.join('\n');
}

export function describeExit({ code, signal }: ExitStatus): string {
  if (signal === 'SIGKILL') return 'was killed by SIGKILL';
  if (signal !== null) return `was terminated by ${signal}`;
  if (code === null) return 'could not be started';
  const entry = exitCodeTable.find((row) => row.code === code);
  return entry === undefined
    ? `exited with code ${code}`
    : `exited with code ${code} (${entry.meaning}; ${entry.remedy})`;
}

export function restartCommand(server: ServerPlan): string {
  return `${picketInvocation()} server ${shellQuote(displayPath(server.configFile))}`;
}

/** The `picket up` command for these options. `peers` defaults to the ensemble size in `dir`. */
export function upCommand({ peers, dir, basePort }: Partial<UpOptions>): string {
  const words = [picketInvocation(), 'up'];
  if (peers !== undefined) words.push('--peers', String(peers));
  if (dir !== undefined && path.resolve(dir) !== path.resolve(DIR_DEFAULT)) {
    words.push('--dir', shellQuote(displayPath(dir)));
  }
  if (basePort !== undefined) {
    words.push('--base-port', String(basePort));
  }
  return words.join(' ');
}

export function killCommand(pids: readonly number[], ...flags: string[]): string {
  if (process.platform !== 'win32') return ['kill', ...flags, ...pids].join(' ');
  return `taskkill /F ${pids.map((pid) => `/PID ${pid}`).join(' ')}`;
}

function watchHint({ mqtt, mqttPort }: UpPlan): string {
  // An external broker also carries other messages, so filter by the base topic.
  const filter = shellQuote(mqttPort === undefined ? `${mqtt.topic}/#` : '#');
  return mosquittoCommand('sub -v', mqtt, filter) ?? `subscribe to ${filter} at ${mqtt.url}`;
}

function setHint({ mqtt, options }: UpPlan): readonly string[] {
  const subtrees = options.mqttWritable?.split(',').map((it) => it.trim());
  const subtree = subtrees?.find((it) => it !== '');
  if (subtree === undefined) return [];
  const topic = shellQuote(pathToTopic(mqtt.topic, 'set', childPath(subtree, 'lamp')));
  const command = mosquittoCommand('pub', mqtt, `${topic} -m on`);
  return [`Write over MQTT     ${command ?? `publish to ${topic} at ${mqtt.url}`}`];
}

function browserHints({ webSocketPort, mqtt: { topic } }: UpPlan): readonly string[] {
  if (webSocketPort === undefined) return [];
  const query = topic === DEFAULT_BASE ? '' : `?${new URLSearchParams({ topic })}`;
  return [
    `Live example page   http://127.0.0.1:${webSocketPort}/${query}`,
    `MQTT for browsers   ws://127.0.0.1:${webSocketPort}`,
  ];
}

/** Undefined for a broker that needs TLS or WebSockets. */
function mosquittoCommand(verb: string, mqtt: MqttConfig, topic: string): string | undefined {
  const { protocol, hostname, port } = new URL(mqtt.url);
  if (protocol !== 'mqtt:') return undefined;
  const host = shellQuote(hostname.replace(/[[\]]/g, ''));
  const login = mqtt.username === undefined ? '' : ` -u ${shellQuote(mqtt.username)} -P PASSWORD`;
  return `mosquitto_${verb} -h ${host} -p ${port || 1883} -t ${topic}${login}`;
}

function survivorsText(plan: UpPlan, survivors: readonly number[]): string {
  if (survivors.length === 0) return 'no server is left';
  const serverList =
    survivors.length === 1 ? `server ${survivors[0]}` : `servers ${survivors.join(', ')}`;
  if (survivors.length >= majorityOf(plan.peers.length))
    return `${serverList} ${survivors.length === 1 ? 'keeps' : 'keep'} running`;
  return `${serverList} cannot serve without a majority of the ${plan.peers.length} servers`;
}

function killLeaderHint(
  plan: UpPlan,
  processes: readonly ServerChild[],
  leader: number,
): readonly string[] {
  if (plan.peers.length < 3) return [];
  const child = processes.find(({ server }) => server.sid === leader);
  return child === undefined ? [] : [`Kill the leader     ${killCommand([child.pid], '-9')}`];
}
