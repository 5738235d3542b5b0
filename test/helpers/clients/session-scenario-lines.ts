/** The expected output of SessionScenario on any server, recorded from ZooKeeper 3.8. */
import { ErrorCode } from '../../../node/core/request/error-code.ts';

/** With localSessionsUpgradingEnabled. */
export function linesWithUpgrading(): readonly string[] {
  return buildLines([
    ...buildEphemeralLines(['0', '0', '0 of 0 0 0', '-101'], '+0, +1'),
    'an upgraded session resumes on another server: true',
    'setData there: 0',
    'a write on the old connection: closed',
    'closeSession there: 0',
    'the ephemeral exists: false',
  ]);
}

/**
 * With localSessionsEnabled only. For a multi, a ZooKeeper follower forwards its leader's
 * unknown-session error; a ZooKeeper leader and any Picket server report the actual cause.
 */
export function linesWithoutUpgrading(
  inMulti: number = ErrorCode.ephemeralOnLocalSession,
): readonly string[] {
  return buildLines(
    buildEphemeralLines(['-120', '-120', `0 of 0 ${inMulti} -2`, '-120'], '+1, +0'),
  );
}

/** `ephemerals` holds the lines that depend on whether upgrading is enabled. */
function buildLines(ephemerals: readonly string[]): readonly string[] {
  return [
    'a new session creates a transaction: false',
    'sessions with a new session, local and global: +1, +0',
    'create: 0',
    'setData: 0',
    'setACL: 0',
    'multi: 0 of 0 0',
    'sync: 0',
    'getData: 0',
    'its watch fires: true',
    'then the reply: 0',
    'getEphemerals: 0',
    'resumes on its server: true',
    'resumes on another server: false',
    'setData on its server afterwards: 0',
    ...ephemerals,
    'closeSession of a local session: 0',
    'that created a transaction: false',
    'resumes: false',
    'an idle session expires: true',
    'resumes: false',
  ];
}

function buildEphemeralLines(outcomes: readonly string[], counts: string): string[] {
  const names = ['create', 'create2', 'multi', 'create below a missing parent'];
  return names.flatMap((name, i) => [
    `${name} of an ephemeral: ${outcomes[i] ?? ''}`,
    `sessions after it, local and global: ${counts}`,
    'setData: 0',
    'closeSession: 0',
    'sessions after the end, local and global: +0, +0',
    'the ephemeral exists: false',
  ]);
}
