/**
 * All process exit codes. Codes below 20 match ZooKeeper's where the meaning is the same, so that
 * existing units and scripts keep working; codes from 20 up are specific to Picket. `exitCodeTable`
 * describes each one, and a test compares it with docs/reference/commands.md.
 */

export const ExitCode = {
  ok: 0,
  unexpected: 1,
  invalidInvocation: 2,
  dataDir: 3,
  /** ZooKeeper's code for its AdminServer port; Picket uses it for the metrics port. */
  adminPort: 4,
  snapshotIo: 10,
  unmatchedCommit: 12,
  /** Also used if the history cannot be truncated as the leader requests. */
  badQuorumPacket: 13,
  electionPort: 14,
  journalDamaged: 20,
  journalIo: 21,
  dataDirInUse: 22,
  clientPort: 23,
  quorumPort: 24,
  invariantBroken: 25,
  failStop: 26,
  diverged: 27,
  /** The disk that holds the journal has failed, whether or not it is an SD card. */
  cardFailed: 28,
  lostWrites: 29,
  /** A board is offline or degraded. Returned by `picket status`. */
  impaired: 30,
  /** Returned by `picket status`. */
  noQuorum: 31,
  /** No server reported its status. Returned by `picket status` and `picket spare`. */
  notAsked: 32,
  /** Returned by `picket board`. */
  boardDegraded: 33,
  /** Returned by `picket board`. */
  boardFailed: 34,
  /** The board is not safe to take down. Returned by `picket spare` and `picket power`. */
  boardNeeded: 35,
  /** Switching the power failed or could not be confirmed. Returned by `picket power`. */
  notSwitched: 36,
  /** A guarantee was violated. Returned by `picket lab`. */
  promiseBroken: 37,
  /** The scenario could not be run. Returned by `picket lab`. */
  notTried: 38,
  /** 39 to 44 are returned by `picket get`, `set`, `ls`, `rm` and `watch`. */
  noZnode: 39,
  conflict: 40,
  denied: 41,
  unreachable: 42,
  outcomeUnknown: 43,
  rejected: 44,
  /** Returned by `picket recover`. */
  notRecovered: 49,
  /** Returned by `picket doctor` and `status`. */
  problemFound: 50,
  /** Returned by `picket status`. */
  unhealthy: 51,
  /** Returned by `picket apply --exit-code`. */
  differs: 52,
  /**
   * 123 to 127 are returned by `picket lock` and `elect`. Both also pass on the exit code of the
   * user's command, so their own codes are ones that commands rarely return.
   */
  lockLost: 123,
  lockBusy: 124,
  wrapperFailed: 125,
  commandNotExecutable: 126,
  commandNotFound: 127,
} as const;
export type ExitCode = (typeof ExitCode)[keyof typeof ExitCode];

export interface ExitCodeEntry {
  readonly code: ExitCode;
  readonly name: keyof typeof ExitCode;
  readonly meaning: string;
  readonly remedy: string;
}

/** Used by the CLI, lab reports and docs/reference/commands.md. */
export const exitCodeTable: readonly ExitCodeEntry[] = [
  row('ok', 'success, or a requested shutdown', 'no action needed'),
  row(
    'unexpected',
    'an unexpected error occurred',
    'report a bug and include the stack trace from the log',
  ),
  row(
    'invalidInvocation',
    'the arguments or the configuration are invalid',
    'fix the reported error; `picket check` lists all configuration errors',
  ),
  row(
    'dataDir',
    'the data directory cannot be created, read or written',
    'check its path, owner and permissions, and that the disk is mounted',
  ),
  row(
    'adminPort',
    'the metrics port is in use or not permitted',
    'free the port, or change metricsProvider.httpPort',
  ),
  row(
    'snapshotIo',
    'a snapshot could not be written or read',
    'check free space and disk health; the journal is intact',
  ),
  row(
    'unmatchedCommit',
    'the leader committed a transaction out of order',
    'restart the server to resynchronize it; report a bug if this recurs',
  ),
  row(
    'badQuorumPacket',
    'the leader sent an invalid packet',
    'check that all servers run compatible versions, then restart the server',
  ),
  row(
    'electionPort',
    'the election port is in use, or its address is still unavailable after ' +
      'electionPortBindRetry attempts',
    "check this server's `server.N` line, and whether another process uses the port",
  ),
  row(
    'journalDamaged',
    'the journal is damaged or incomplete',
    'follow the advice in the log: mount the missing disk, set picket.repair or run set-aside',
  ),
  row(
    'journalIo',
    'a journal write or flush failed, or the disk is full',
    'free up space or replace the disk; unflushed writes were never acknowledged',
  ),
  row(
    'dataDirInUse',
    'another process is using the data directory',
    'stop the other server, or give this one a different dataDir',
  ),
  row(
    'clientPort',
    'the client port is in use or not permitted',
    'free the port, or change clientPort',
  ),
  row(
    'quorumPort',
    'the quorum port is in use',
    "check this server's `server.N` line, and whether another process uses the port",
  ),
  row(
    'invariantBroken',
    'an internal invariant was violated, by a bug or by faulty memory',
    "report a bug and include the log; if this recurs, test the board's memory",
  ),
  row(
    'failStop',
    'the server halted because its board is failing, and notified the other servers',
    'fix the fault shown in the log; after a restart, the server waits until the board is ' +
      'healthy before it rejoins',
  ),
  row(
    'diverged',
    "the server's data tree differs from the quorum's, or was corrupted in memory",
    'restart the server: it saves its journal and snapshots under `diverged` in dataDir and ' +
      "loads the leader's tree; if this recurs, test the board's memory",
  ),
  row(
    'cardFailed',
    'the disk has failed since the board booted, so the server refuses to use it',
    'replace the disk or SD card; if it is in fact healthy, run `sudo picket board --clear`',
  ),
  row(
    'lostWrites',
    'this server holds acknowledged writes that the ensemble has lost; its data is unchanged',
    'list the writes with the command in the log, then run `sudo picket set-aside`',
  ),
  row(
    'impaired',
    'the ensemble is serving, but a board is offline or degraded',
    'run `picket status` to see which board and why',
  ),
  row(
    'noQuorum',
    'the ensemble has no leader and cannot accept writes',
    'restore the boards that `picket status` reports as missing',
  ),
  row(
    'notAsked',
    "no server reported the ensemble's status",
    'give the host and client port of a running server with this version of Picket',
  ),
  row(
    'boardDegraded',
    'the board is degraded and should not lead',
    'run `picket board` to see why',
  ),
  row(
    'boardFailed',
    'the board has failed and cannot run a server',
    'run `picket board` to see why; check the power supply, cooling and disk',
  ),
  row(
    'boardNeeded',
    'the board is not safe to take down',
    'leave it running; first restore the boards that `picket status` reports as missing',
  ),
  row(
    'notSwitched',
    'the power was not switched, or the switch could not be confirmed',
    "read the error message; check the board's actual state before you unplug or open anything",
  ),
  row('promiseBroken', 'a lab scenario violated a guarantee', 'see the evidence in the report'),
  row(
    'notTried',
    'a lab scenario could not be run',
    'see the end of the output for what is missing',
  ),
  row(
    'noZnode',
    'the znode does not exist, or the election has no leader',
    'check the path with `picket ls`',
  ),
  row(
    'conflict',
    'the znode has a different version, has children, or has an ephemeral parent; ' +
      'or a name, id or data directory is in use',
    'read it again and retry; `picket rm -r` also deletes children',
  ),
  row(
    'denied',
    'an ACL does not allow the request, or the login or the TLS handshake failed',
    'give a login or certificate that the server and the ACL allow',
  ),
  row(
    'unreachable',
    'no server answered in time; the znode is unchanged',
    'check `--server` or `PICKET_SERVER`, and run `picket status`',
  ),
  row(
    'outcomeUnknown',
    'a write may have taken effect, or took effect in part',
    'read the znode before you repeat the write',
  ),
  row(
    'rejected',
    'the server rejected the request, for example because of a quota',
    'read the error message',
  ),
  row(
    'notRecovered',
    'the recovery was refused or not confirmed; the command changed nothing',
    'read the message; it names the next step',
  ),
  row(
    'problemFound',
    '`picket doctor` or `picket status` found an error',
    'apply the remedy of the first finding, and run it again',
  ),
  row(
    'unhealthy',
    'the ensemble has a leader, but its tree is full, or there is a split brain',
    'apply the remedy that `picket status` prints',
  ),
  row('differs', 'the subtree differs from the file', 'apply the file, or dump the subtree again'),
  row(
    'lockLost',
    'the lock was lost, and the command was stopped',
    'check what the command left unfinished; if this recurs, raise `--session-timeout`',
  ),
  row(
    'lockBusy',
    'the lock was not obtained in time, and the command did not run',
    'try again later, or wait longer with `-w`',
  ),
  row(
    'wrapperFailed',
    '`picket lock` or `picket elect` itself failed, or its arguments are invalid',
    'read the error message',
  ),
  row('commandNotExecutable', 'the command cannot be executed', 'check its permissions'),
  row('commandNotFound', 'the command was not found', 'check its name and `PATH`'),
];

function row(name: keyof typeof ExitCode, meaning: string, remedy: string): ExitCodeEntry {
  return { code: ExitCode[name], name, meaning, remedy };
}
