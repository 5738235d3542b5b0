/**
 * All inputs to a Zab peer. The runtime and the simulator convert socket events, timers and disk
 * completions into inputs and pass them to `ZabPeer.step`.
 */
import type { Zxid } from '../zxid.ts';
import type { Notification } from './election/vote.ts';
import type { TxnRecord } from './journal-record.ts';
import type { ZabMessage } from './messages.ts';

/**
 * Why a leader transfers leadership. `request`: it is stopping, its board or data is unhealthy, or
 * an operator has asked. `preference`: it is outside the preferred failure domain.
 */
export type TransferCause = 'request' | 'preference' | 'reconfiguration';

export type Input =
  /** Recovery is complete: start an election. */
  | { readonly type: 'start' }
  /** Find out whether the other peers have a leader, without voting. `start` follows later. */
  | { readonly type: 'probe' }
  /** From now on, only probe: never vote, follow or lead. */
  | { readonly type: 'abstain' }
  /** Time has passed; sent when `deadlineMs` is reached, or `pausedMs` later. */
  | { readonly type: 'tick'; readonly pausedMs?: number }
  /**
   * From the election port. The sender's configuration is adopted only if `isTrusted`: the sender
   * is authenticated or has the address of a member.
   */
  | {
      readonly type: 'notification';
      readonly from: number;
      readonly notification: Notification;
      readonly isTrusted?: boolean;
    }
  /** The connection to a peer's election port is up, or is closed or unreachable. */
  | { readonly type: 'electionLink'; readonly sid: number; readonly isUp: boolean }
  /**
   * Server `sid` has answered a `probeServer`. `shortestSessionMs` is the shortest timeout among
   * this server's clients, or Infinity.
   */
  | { readonly type: 'probeAnswered'; readonly sid: number; readonly shortestSessionMs: number }
  /** A learner connected to this peer's quorum port. */
  | { readonly type: 'linkAccepted'; readonly link: number }
  /** Dial number `attempt` succeeded. */
  | { readonly type: 'linkUp'; readonly attempt: number; readonly link: number }
  | { readonly type: 'dialFailed'; readonly attempt: number; readonly reason: string }
  | { readonly type: 'linkDown'; readonly link: number; readonly reason: string }
  /** Bytes of a large message (a snapshot) are arriving: the other side is alive. */
  | { readonly type: 'linkActive'; readonly link: number }
  /** The kernel has accepted `share` of the snapshot for this link, from 0 to 1. */
  | { readonly type: 'snapshotSent'; readonly link: number; readonly share: number }
  /** This peer has stopped reading from its leader until its disk catches up, or has resumed. */
  | { readonly type: 'linkPaused'; readonly link: number; readonly isPaused: boolean }
  | { readonly type: 'message'; readonly link: number; readonly message: ZabMessage }
  /** The append with this token and all earlier ones are durable. */
  | { readonly type: 'durable'; readonly token: number }
  /** The voter lists of the `storeVoters` output with this token, or newer ones, are durable. */
  | { readonly type: 'votersStored'; readonly token: number }
  /** The ensemble id of the `storeId` output with this token is durable. */
  | { readonly type: 'idStored'; readonly token: number }
  /** `share`, from 0 to 1, of an `installSnapshot` or of a long DIFF's `append` is on disk. */
  | { readonly type: 'snapshotProgress'; readonly token: number; readonly share: number }
  /** The snapshot of `installSnapshot` is durable. */
  | { readonly type: 'snapshotInstalled'; readonly token: number }
  /**
   * Leader only: the next encoded transaction. `zxid` must be `nextZxid()`. For a batch, `batch`
   * holds all of its transactions, starting with this one.
   */
  | {
      readonly type: 'propose';
      readonly zxid: Zxid;
      readonly txn: Uint8Array;
      readonly batch?: readonly TxnRecord[];
    }
  /** Leader only: requests a `syncDone`. See leader/pending-syncs.ts. */
  | { readonly type: 'sync'; readonly token: number }
  /**
   * Like `sync`, but waits only for a quorum's confirmation, and not for earlier proposals. With
   * `isLazy`, it waits for the next heartbeats instead of starting a round of pings.
   */
  | { readonly type: 'confirm'; readonly token: number; readonly isLazy?: boolean }
  /** Learner only: a message for the leader (request, revalidate). */
  | { readonly type: 'toLeader'; readonly message: ZabMessage }
  /** Learner only: a session was touched, which the next `answerPing` reports. */
  | { readonly type: 'touched' }
  /** Leader or learner: give up the role and start an election. */
  | { readonly type: 'resign'; readonly reason: string }
  /**
   * Transfer leadership, and do not lead again before `untilMs`. The eligible peer with the lowest
   * value in `ranks` is preferred; the default rank is 0. `reason` is only for people.
   */
  | {
      readonly type: 'transferLeadership';
      readonly cause: TransferCause;
      readonly reason: string;
      readonly untilMs: number;
      readonly ranks?: ReadonlyMap<number, number>;
    }
  /** While this board is degraded, the peer leads only if no other peer can. */
  | { readonly type: 'boardDegraded'; readonly isDegraded: boolean }
  /** Peer `sid` sent an authenticated dying gasp. `boot` identifies that run of its process. */
  | {
      readonly type: 'failStop';
      readonly sid: number;
      readonly boot: string;
      readonly reason: string;
    }
  /** Shut down: close all links and send nothing more. */
  | { readonly type: 'stop' };
