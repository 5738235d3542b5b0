/**
 * `picket get`, `set` and `rm`. Each run has a new session, possibly on a server that lags,
 * so reads catch up with the leader first: a script always sees its earlier writes.
 */
import process from 'node:process';
import { UNREADABLE } from '../../../client/library/delete.ts';
import { describeMissingChroot } from '../../../client/library/errors.ts';
import { bytes, type Client, isError, PicketError } from '../../../client/library/index.ts';
import { parseConnectString } from '../../../client/session/connect-string.ts';
import { twinOf } from '../../../core/locks/twins.ts';
import { CommandError } from '../../management/command/command-error.ts';
import { runClientCommand, toFailure } from '../../management/connection/failure.ts';
import { type SessionOptions, withSession } from '../../management/connection/session.ts';
import { readStandardInput } from '../common/standard-input.ts';
import { printData, printJson, znodeJson } from './output.ts';

export interface ZnodeOptions extends SessionOptions {
  readonly json: boolean;
}

export interface SetOptions extends ZnodeOptions {
  readonly ifVersion?: number;
}

export interface RemoveOptions extends SetOptions {
  readonly recursive: boolean;
  readonly ephemerals: boolean;
  readonly force: boolean;
}

/** The default of `jute.maxbuffer`. The library checks the size of the whole request. */
const INPUT_BYTES_MAX = 0xfffff;
const KEPT_REMEDIES = {
  NotEmpty: '; stop that client and let its session end, or add --ephemerals to delete it anyway',
  NoAuth: '; log in with --login-file, or add --ephemerals to delete it anyway',
};

export function runGet(path: string, options: ZnodeOptions): Promise<number> {
  return withSession('get', path, options, async (client) => {
    const znode = await client.get(path, { sync: true });
    if (znode === null) throw noNodeError(path, options);
    await (options.json ? printJson(znodeJson(znode)) : printData(znode.data));
  });
}

export function runSet(
  path: string,
  value: string | undefined,
  options: SetOptions,
): Promise<number> {
  return runClientCommand('set', async () => {
    // A launcher such as npx has already replaced invalid UTF-8 with U+FFFD.
    if (value?.includes('\ufffd')) {
      throw new CommandError('the value is not valid UTF-8; pass it on standard input');
    }
    const data = value === undefined ? await readInput() : Buffer.from(value);
    return await withSession('set', path, options, async (client) => {
      // An unset shell variable omits the value, and cron and systemd supply an empty input.
      const isInputEmpty = value === undefined && data.length === 0;
      const erased = isInputEmpty ? await describeData(client, path) : null;
      if (erased !== null) {
        const remedy = "Give a value, or '' to empty it";
        throw new CommandError(`standard input is empty, which would erase ${erased}. ${remedy}`);
      }
      const stat = await client.node(path, bytes).set(data, { version: options.ifVersion });
      if (options.json) await printJson({ path, stat });
    });
  });
}

export function runRemove(path: string, options: RemoveOptions): Promise<number> {
  return withSession('rm', path, options, async (client) => {
    const { recursive, ifVersion: version } = options;
    const keepEphemerals = !options.ephemerals;
    const deleted = await client
      .delete(path, { recursive, version, keepEphemerals })
      .catch((error) => {
        const isKept = isError(error, 'NotEmpty') || Object(error).detail === UNREADABLE;
        throw recursive && isKept ? toFailure(error, KEPT_REMEDIES) : error;
      });
    // A holder deletes its twin by itself, but not while it hangs or its board is down.
    const twin = twinOf(path);
    if (deleted && twin !== undefined) await client.delete(twin);
    if (!deleted && !options.force) throw noNodeError(path, options);
    if (options.json) await printJson({ path, deleted });
  });
}

function noNodeError(path: string, { server }: SessionOptions): PicketError {
  const chroot = server === undefined ? '' : parseConnectString(server).chroot;
  const detail = path === '/' ? describeMissingChroot(chroot) : 'the znode does not exist';
  return new PicketError('NoNode', { path, detail });
}

/** Null if the znode has no data. A caller who may not read it may still be allowed to write. */
async function describeData(client: Client, path: string): Promise<string | null> {
  try {
    const stat = await client.stat(path, { sync: true });
    return stat === null || stat.dataLength === 0 ? null : `the data of ${path}`;
  } catch (error) {
    if (!isError(error, 'NoAuth')) throw error;
    return `any data of ${path}`;
  }
}

async function readInput(): Promise<Buffer> {
  if (process.stdin.isTTY) throw new CommandError('give a value, or redirect standard input');
  const data = await readStandardInput(INPUT_BYTES_MAX);
  if (data !== null) return data;
  throw new CommandError(`the value is larger than ${INPUT_BYTES_MAX} bytes; store it elsewhere`);
}
