/**
 * Every way in which the process can end. Numbers below 20 are ZooKeeper's where the meaning is the
 * same, so that units and scripts written for it keep working; from 20 on they are Picket's own.
 * docs/exit-codes.md lists all of them and a test compares.
 */

export const ExitCode = {
  /** Stopped because it was asked to. */
  ok: 0,
  /** An unexpected error; the log has the stack. */
  unexpected: 1,
  /** Wrong arguments, or a configuration that cannot be used. */
  invalidInvocation: 2,
  /** dataDir or dataLogDir is missing and cannot be made, or cannot be read or written. */
  dataDir: 3,
  /** The metrics port cannot be bound; ZooKeeper's code for its admin server. */
  adminPort: 4,
  /** A snapshot could not be written or read. */
  snapshotIo: 10,
  /** A COMMIT does not belong to the oldest pending proposal. */
  unmatchedCommit: 12,
  /** The leader's stream cannot be understood, or history could not be truncated as it asks. */
  badQuorumPacket: 13,
  /** The election port cannot be bound. */
  electionPort: 14,
  /** The journal is damaged before its tail. */
  journalDamaged: 20,
  /** A write or flush of the journal failed, or the medium is full. */
  journalIo: 21,
  /** Another process uses the same data directory. */
  dataDirInUse: 22,
  /** The client port cannot be bound. */
  clientPort: 23,
  /** The quorum port cannot be bound. */
  quorumPort: 24,
  /** A condition that must always hold does not: a bug, or faulty memory. */
  invariantBroken: 25,
  /** The board is failing; this peer has told the others and stopped. */
  failStop: 26,
  /** This peer's tree is not that of the quorum, or its memory has changed by itself. */
  diverged: 27,
  /** The medium has failed since the board was started; somebody has to look after it. */
  cardFailed: 28,
  /** This server holds acknowledged writes that its ensemble has lost. */
  lostWrites: 29,
  /** `picket status`: the ensemble works, and some board does not. */
  impaired: 30,
  /** `picket status`: there is no leader. */
  noQuorum: 31,
  /** `picket status`: no server could say how the boards are. */
  notAsked: 32,
  /** `picket board`: another board should lead. */
  boardDegraded: 33,
  /** `picket board`: a peer cannot go on here. */
  boardFailed: 34,
  /** The ensemble cannot do without this board now. */
  boardNeeded: 35,
  /** `picket power`: the power was not switched, or nobody sees that it was. */
  notSwitched: 36,
  /** `picket lab`: a promise that must hold is broken. */
  promiseBroken: 37,
  /** `picket lab`: the scenario could not be tried. */
  notTried: 38,
} as const;
export type ExitCode = (typeof ExitCode)[keyof typeof ExitCode];

export interface ExitCodeEntry {
  readonly code: ExitCode;
  readonly name: keyof typeof ExitCode;
  readonly meaning: string;
  readonly remedy: string;
}

/** For `picket --help`, for the log line before the exit, and for docs/exit-codes.md. */
export const exitCodeTable: readonly ExitCodeEntry[] = [
  row('ok', 'stopped because it was asked to', 'none needed'),
  row('unexpected', 'an error nobody thought of', 'report it, with the stack from the log'),
  row(
    'invalidInvocation',
    'wrong arguments or an unusable configuration',
    'correct what the message names; `picket check FILE` shows every problem at once',
  ),
  row(
    'dataDir',
    'the data directory cannot be made, read or written',
    'check path, owner, permissions and that the medium is mounted',
  ),
  row(
    'adminPort',
    'the metrics port is taken or not allowed',
    'free the port or change metricsProvider.httpPort',
  ),
  row(
    'snapshotIo',
    'a snapshot could not be written or read',
    'check free space and the medium; the journal is intact',
  ),
  row(
    'unmatchedCommit',
    'the leader committed something other than the oldest pending proposal',
    'restart: the peer synchronises afresh; if it comes back, report it',
  ),
  row(
    'badQuorumPacket',
    'the leader sent something unintelligible',
    'check that all servers run compatible versions; restart',
  ),
  row(
    'electionPort',
    'the election port is taken, or electionPortBindRetry is used up',
    'check the server line of this sid and who else listens there',
  ),
  row(
    'journalDamaged',
    'the journal is damaged before its tail',
    'mount what is missing, or begin with an empty data directory: the log says which',
  ),
  row(
    'journalIo',
    'a write or flush of the journal failed, or the medium is full',
    'free space or replace the medium; what was not flushed was never acknowledged',
  ),
  row(
    'dataDirInUse',
    'another process uses this data directory',
    'stop the other server, or give this one its own dataDir',
  ),
  row(
    'clientPort',
    'the client port is taken or not allowed',
    'free the port or change clientPort',
  ),
  row(
    'quorumPort',
    'the quorum port is taken',
    'check the server line of this sid and who else listens there',
  ),
  row(
    'invariantBroken',
    'a condition that must always hold does not',
    'report it with the facts in the log; test the memory of the board if it comes back',
  ),
  row(
    'failStop',
    'the board is failing, and this peer has told the others',
    'see the log for the sign of failure; started again, it waits until the board is well',
  ),
  row(
    'diverged',
    "the tree is not the quorum's, or has changed in memory by itself",
    'start it again: it keeps a copy of journal and snapshots in `diverged` in dataDir and takes ' +
      "the leader's tree; if it comes back, test the memory of the board",
  ),
  row(
    'cardFailed',
    'the medium has failed since this board was started, and the peer does not use it again',
    'put in a new card, or, if it is sound after all: `picket board --clear`',
  ),
  row(
    'lostWrites',
    'this server holds acknowledged writes that its ensemble has lost; its data is unchanged',
    'list them with the command in the log, then run `picket set-aside`',
  ),
  row(
    'impaired',
    'the ensemble works, but a board is missing or degraded',
    '`picket status` says which one, and why',
  ),
  row(
    'noQuorum',
    'no server leads, so nothing can be written',
    'bring back the boards that `picket status` names',
  ),
  row(
    'notAsked',
    'no server could say how the boards are',
    'name one that runs this version of Picket, with its client port',
  ),
  row('boardDegraded', 'the board is not well, and another should lead', '`picket board` says why'),
  row(
    'boardFailed',
    'the board has failed, and no peer can go on there',
    '`picket board` says why; look after its power, its cooling or its card',
  ),
  row(
    'boardNeeded',
    'the ensemble needs this board now',
    'leave it on; `picket status` names the boards that have to come back first',
  ),
  row(
    'notSwitched',
    'the power was not switched, or no effect of it is seen',
    'see the message; look at the board before you unplug or open anything',
  ),
  row('promiseBroken', 'a promise of a lab scenario is broken', 'read the evidence in the report'),
  row('notTried', 'a lab scenario could not be tried', 'the last lines say what it needs'),
];

function row(name: keyof typeof ExitCode, meaning: string, remedy: string): ExitCodeEntry {
  return { code: ExitCode[name], name, meaning, remedy };
}
