/**
 * ZooKeeper's AdminServer: dispatches a URL to its command and sends the response. As in ZooKeeper,
 * an unknown command or a missing quorum returns status 200 with `error` set. Health checks rely on
 * that.
 */
import type { AdminConfig } from '../../../common/config/keys/http-keys.ts';
import type { Log } from '../../../core/log-sink.ts';
import type { Exchange } from '../../http/exchange.ts';
import { HttpError } from '../../http/http-error.ts';
import type { Site } from '../../http/http-service.ts';
import type { PeerRuntime } from '../../runtime/peer-runtime.ts';
import { PUBLIC_COMMANDS, viewForStranger } from '../view/strangers.ts';
import type { ServerControl, ServerView } from '../view/view-types.ts';
import { NOT_SERVING } from '../words/four-letter.ts';
import { Backups } from './backups.ts';
import { CLIENT_COMMANDS } from './client-commands.ts';
import type { Command } from './command.ts';
import { ENSEMBLE_COMMANDS } from './ensemble-commands.ts';
import { type JsonObject, serializeJson } from './json-text.ts';
import { SERVER_COMMANDS } from './server-commands.ts';

export interface CommandDependencies {
  readonly runtime: PeerRuntime;
  readonly view: () => ServerView;
  readonly control: ServerControl;
  readonly log: Log;
}

const COMMANDS = [...SERVER_COMMANDS, ...CLIENT_COMMANDS, ...ENSEMBLE_COMMANDS];
export const SNAPSHOT_COMMAND_NAMES: Command['names'] = ['snapshot', 'snap'];
const RESTORE_COMMAND_NAMES: Command['names'] = ['restore', 'rest'];
export const COMMAND_NAMES = [
  ...COMMANDS.map(({ names }) => names),
  SNAPSHOT_COMMAND_NAMES,
  RESTORE_COMMAND_NAMES,
];

/** Replacing a running voter's tree would discard the epochs and writes it has acknowledged. */
const RESTORE_UNSUPPORTED =
  'A running server cannot restore a backup. Stop all servers, and run on each board: ' +
  'picket restore BACKUP';
/** Longer responses are sent in chunks of this size, one per event-loop iteration. */
const CHUNK_CHARS = 32 * 1024;

export class CommandSite implements Site {
  private readonly url: string;
  private readonly deps: CommandDependencies;
  private readonly backups: Backups;

  constructor(config: AdminConfig, deps: CommandDependencies) {
    this.url = config.commandUrl;
    this.deps = deps;
    this.backups = new Backups(config, deps.runtime, deps.log);
  }

  async handle(exchange: Exchange): Promise<void> {
    if (exchange.method === 'OPTIONS') return exchange.empty(200, { Allow: 'GET, HEAD, OPTIONS' });
    const name = exchange.path.slice(this.url.length + 1);
    if (RESTORE_COMMAND_NAMES.includes(name)) {
      return await send(exchange, 503, { command: 'restore', error: RESTORE_UNSUPPORTED });
    }
    exchange.allow('GET');
    if (name === '') return exchange.send(200, 'text/html', this.renderIndex());
    if (SNAPSHOT_COMMAND_NAMES.includes(name)) return await this.snapshot(exchange);
    await send(exchange, 200, this.run(name, exchange));
  }

  private renderIndex(): string {
    const names = COMMAND_NAMES.map(([name]) => name).sort();
    return names.map((name) => `<a href="${this.url}/${name}">${name}</a>\n<br/>\n`).join('');
  }

  private run(name: string, exchange: Exchange): JsonObject {
    const command = COMMANDS.find(({ names }) => names.includes(name));
    if (command === undefined) return { command: name, error: `Unknown command: ${name}` };
    const isPublic = command.names.some((it) => PUBLIC_COMMANDS.has(it));
    if (!isPublic) exchange.admitMonitor();
    const fullView = this.deps.view();
    const view = isPublic && !exchange.isMonitorAdmitted ? viewForStranger(fullView) : fullView;
    if (!view.isServing && !command.worksWithoutQuorum) {
      return { command: name, error: NOT_SERVING };
    }
    const result = command.run({ ...this.deps, view, query: exchange.query });
    const { error = null } = result;
    return { ...result, command: command.names[0], error };
  }

  private async snapshot(exchange: Exchange): Promise<void> {
    try {
      // Fail with 503, not the usual 200, or `curl --fail` would save the error as the backup.
      if (!this.deps.view().isServing) throw new HttpError(503, NOT_SERVING);
      await this.backups.send(exchange);
    } catch (error) {
      if (!(error instanceof HttpError) || exchange.response.headersSent) throw error;
      const result = { command: 'snapshot', error: error.message };
      await send(exchange, error.status, result, error.headers);
    }
  }
}

async function send(
  exchange: Exchange,
  status: number,
  result: JsonObject,
  headers: HttpError['headers'] = {},
): Promise<void> {
  const { response } = exchange;
  let text = '';
  for (const piece of serializeJson(result)) {
    text += piece;
    if (text.length < CHUNK_CHARS) continue;
    if (!response.headersSent) exchange.writeHead(status, { 'Content-Type': 'application/json' });
    await exchange.write(text);
    text = '';
  }
  if (response.headersSent) response.end(text);
  else exchange.send(status, 'application/json', text, headers);
}
