/** `picket dump PATH`. It prints only after it has read everything, so a failure prints no part. */
import { childPath } from '../../../core/tree/path.ts';
import { ExitCode } from '../../../server/runtime/exit-codes.ts';
import { isEphemeral } from '../../../storage/history/subtree.ts';
import { CommandError } from '../../management/command/command-error.ts';
import { Progress } from '../../management/command/progress.ts';
import { runClientCommand } from '../../management/connection/failure.ts';
import { LOGIN_OPTIONS } from '../../management/connection/login-hint.ts';
import type { SessionOptions } from '../../management/connection/session.ts';
import { listPaths } from '../history/revert-text.ts';
import { write } from '../script/output.ts';
import { DUMP_LIMITS, formatEntry, sortPaths } from './dump-format.ts';
import { findPlace, isMasked, readSubtree, tooLargeError, withReader } from './subtree-reader.ts';

export interface DumpOptions extends SessionOptions {
  readonly acls: boolean;
  readonly ephemerals: boolean;
}

export function runDump(path: string, options: DumpOptions): Promise<number> {
  return runClientCommand('dump', async () => {
    const place = await findPlace('dump', path, options);
    const { root } = place;
    const progress = new Progress();
    const { znodes, unreadable } = await withReader(place, (connection) =>
      readSubtree(connection, root, { hasAcls: options.acls, includes: () => true }, progress),
    ).finally(() => progress.clear());
    if (unreadable.has(root)) throw deniedError(`an ACL does not allow reading ${root}`);
    if (!znodes.has(root)) throw new CommandError(`${root} does not exist`, ExitCode.noZnode);
    const shown = [...znodes.values()].filter((it) => options.ephemerals || !isEphemeral(it));
    if (shown.length === 0)
      throw new CommandError(`${root} is ephemeral; add --ephemerals`, ExitCode.noZnode);
    const prefixLength = childPath(root, '').length;
    const entries = sortPaths([...shown.map((it) => it.path), ...unreadable]).map((at) => {
      const znode = znodes.get(at);
      const acl = options.acls ? znode?.acl : undefined;
      const dumped = znode && { data: znode.data, acl, isEphemeral: isEphemeral(znode) };
      const entry = formatEntry(at.slice(prefixLength), dumped);
      if (entry.length <= DUMP_LIMITS.entryCharsMax) return entry;
      throw new CommandError(`the value of ${at} is too large for a dump`, ExitCode.rejected);
    });
    const output = Buffer.from(entries.join(''));
    if (output.length > DUMP_LIMITS.bytesMax) throw tooLargeError(root);
    await write(output);
    const masked = shown.filter(({ acl }) => isMasked(acl)).map((it) => it.path);
    const gaps = [
      ...(unreadable.size > 0
        ? [`an ACL does not allow reading ${listPaths([...unreadable])}`]
        : []),
      ...(masked.length > 0
        ? [`the hashes of ${listPaths(masked)} need the admin permission`]
        : []),
    ];
    if (gaps.length > 0) throw deniedError(`the dump is incomplete: ${gaps.join('; ')}`);
    return ExitCode.ok;
  });
}

function deniedError(problem: string): CommandError {
  return new CommandError(problem, ExitCode.denied, `Log in with ${LOGIN_OPTIONS}`);
}
