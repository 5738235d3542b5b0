/** Downloads a backup with the AdminServer's `snapshot` command, from Picket or ZooKeeper. */
import http, { type IncomingMessage } from 'node:http';
import { connectTls, type TlsOptions } from '../../../client/session/tls-socket.ts';
import { connectTcp } from '../../../common/names/resolver.ts';
import { errorCode, errorMessage } from '../../../core/system-error.ts';
import { isLoopback } from '../../../server/net/names.ts';
import { ExitCode } from '../../../server/runtime/exit-codes.ts';
import { CommandError } from '../../management/command/command-error.ts';
import { isSuperLogin } from '../../management/connection/board-access.ts';
import { readLoginFile } from '../../management/connection/client-logins.ts';
import type { ConnectionOptions } from '../../management/connection/connection-options.ts';
import { resolveClientTls } from '../../management/connection/target.ts';
import {
  type BackupSink,
  type BackupSource,
  IDLE_TIMEOUT_MS,
  UnavailableError,
} from './backup-source.ts';

const REFUSAL_CHARS_MAX = 4096;
const NETWORK_ERROR = /^E(CONNREFUSED|HOSTUNREACH|NETUNREACH|NOTFOUND|AI_AGAIN|TIMEDOUT)$/;

/** Rejects with a CommandError if the URL or the credentials are unusable. */
export async function openHttpSource(
  text: string,
  options: ConnectionOptions & { readonly config: string },
  warn: (message: string) => void,
): Promise<BackupSource> {
  const url = parseUrl(text);
  const tls = url.protocol === 'https:' ? await resolveClientTls(options) : undefined;
  const login = options.loginFile && readLoginFile('--login-file', options.loginFile, warn);
  const host = hostOf(url);
  if (login && tls === undefined && host !== 'localhost' && !isLoopback(host)) {
    if (isSuperLogin(options.config, login))
      throw new CommandError(
        "the super user's password is not sent to another machine without TLS",
        ExitCode.invalidInvocation,
        'Use https, or run this command on that board without --url',
      );
    warn(`the login and the backup are not encrypted; use https://${url.host}`);
  }
  // Node.js sends headers as Latin-1, so pass it the UTF-8 bytes as Latin-1 characters.
  const authorization = login
    ? Buffer.from(`digest ${login.user}:${login.password}`).toString('latin1')
    : tls?.cert === undefined
      ? 'ip'
      : 'x509';
  return { download: (sink) => download(url, tls, authorization, sink) };
}

function parseUrl(text: string): URL {
  // Check this first: the error below quotes the URL, which would reveal the password.
  if (text.includes('@'))
    throw new CommandError(
      '--url must not contain credentials',
      ExitCode.invalidInvocation,
      'Use --login-file',
    );
  if (!/^https?:\/\//i.test(text) || !URL.canParse(text)) {
    const remedy = "Give the AdminServer's address, such as https://board1:8080";
    throw new CommandError(`--url is ${JSON.stringify(text)}`, ExitCode.invalidInvocation, remedy);
  }
  const url = new URL(text);
  const commandUrl = url.pathname.replace(/(\/snapshot)?\/?$/, '') || '/commands';
  url.pathname = `${commandUrl}/snapshot`;
  url.search = '?streaming=true';
  return url;
}

function hostOf(url: URL): string {
  return url.hostname.replace(/^\[(.*)\]$/, '$1');
}

async function download(
  url: URL,
  tls: TlsOptions | undefined,
  authorization: string,
  sink: BackupSink,
): Promise<void> {
  const address = { host: hostOf(url), port: Number(url.port) || (tls === undefined ? 80 : 443) };
  const attempt = tls && connectTls(address, tls);
  const socket = attempt?.socket ?? connectTcp(address);
  socket.setTimeout(IDLE_TIMEOUT_MS, () => {
    socket.destroy(Object.assign(new Error('it does not respond'), { code: 'ETIMEDOUT' }));
  });
  const unreachable = (error: unknown): CommandError =>
    new UnavailableError(
      ExitCode.unreachable,
      `cannot download from ${url.origin}: ${errorMessage(error) || errorCode(error)}`,
      "Check the URL, admin.serverAddress and the server's log",
    );
  try {
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      const headers = { host: url.host, authorization };
      const options = { path: url.pathname + url.search, headers, createConnection: () => socket };
      http.get(options, resolve).on('error', (error) => {
        if (!attempt || NETWORK_ERROR.test(errorCode(error))) return reject(unreachable(error));
        const problem = `TLS with ${url.origin} failed: ${attempt.explain(error)}`;
        reject(new CommandError(problem, ExitCode.denied, 'No backup was written'));
      });
    });
    const { statusCode, headers } = response;
    if (statusCode !== 200 || !('last_zxid' in headers)) throw await readRefusal(url, response);
    if (headers['content-length'] !== undefined) sink.expect(Number(headers['content-length']));
    for await (const chunk of response) sink.write(chunk);
  } catch (error) {
    throw /^E(CONNRESET|TIMEDOUT)$/.test(errorCode(error)) ? unreachable(error) : error;
  } finally {
    socket.destroy();
  }
}

async function readRefusal({ origin }: URL, response: IncomingMessage): Promise<CommandError> {
  let body = '';
  for await (const chunk of response.setEncoding('utf8')) {
    body += chunk;
    if (body.length > REFUSAL_CHARS_MAX) break;
  }
  const [, reason = 'it sent no backup'] = /"error" ?: ?"(.*?)\.?"\s*[,}]/.exec(body) ?? [];
  const { statusCode: status } = response;
  const problem = `${origin} answered with status ${status}: ${reason}`;
  if (status === 401 || status === 403) {
    const remedy = 'Check --login-file or --cert-file, or take the backup on the board';
    return new CommandError(problem, ExitCode.denied, remedy);
  }
  if (status === 429 || status === 503) return new UnavailableError(ExitCode.rejected, problem);
  return new CommandError(problem, ExitCode.rejected, 'Check that --url names an AdminServer');
}
