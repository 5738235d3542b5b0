/**
 * Everything that can happen to a Zab peer. The runtime and the simulator turn sockets, timers and
 * disk completions into inputs; only `ZabPeer.step` takes them.
 */
import type { Zxid } from '../zxid.ts';
import type { Notification } from './election/vote.ts';
import type { TxnRecord } from './journal-record.ts';
import type { ZabMessage } from './messages.ts';

export type Input =
  /** Recovery is over: begin to look for a leader. */
  | { readonly type: 'start' }
  /** In place of `start`, which follows later: only find out whether the others have a leader. */
  | { readonly type: 'lookOn' }
  /** Time has passed; sent when `deadlineMs` is reached. */
  | { readonly type: 'tick' }
  /** From the election port. */
  | { readonly type: 'notification'; readonly from: number; readonly notification: Notification }
  /** The connection to a peer's election port is up, or lost: it has ended or is cut off. */
  | { readonly type: 'electionLink'; readonly sid: number; readonly isUp: boolean }
  /** A learner has dialled this peer's quorum port. */
  | { readonly type: 'linkAccepted'; readonly link: number }
  /** The dial of attempt `attempt` succeeded. */
  | { readonly type: 'linkUp'; readonly attempt: number; readonly link: number }
  | { readonly type: 'dialFailed'; readonly attempt: number; readonly reason: string }
  | { readonly type: 'linkDown'; readonly link: number; readonly reason: string }
  /** Bytes of a large message (a snapshot) are arriving: the other side is alive. */
  | { readonly type: 'linkActive'; readonly link: number }
  | { readonly type: 'message'; readonly link: number; readonly message: ZabMessage }
  /** The append with this token, and all before it, are on the medium. */
  | { readonly type: 'durable'; readonly token: number }
  /** The lists of `keepLists` with this token, or later ones, are on the medium. */
  | { readonly type: 'kept'; readonly token: number }
  /** The id of `storeId` with this token is durable. */
  | { readonly type: 'idStored'; readonly token: number }
  /** The snapshot of `installSnapshot` is on the medium. */
  | { readonly type: 'snapshotInstalled'; readonly token: number }
  /**
   * Leader only: the next transaction, encoded. `zxid` must be `nextZxid()`. Where further
   * transactions are proposed with it, `run` holds all of them, this one first.
   */
  | {
      readonly type: 'propose';
      readonly zxid: Zxid;
      readonly txn: Uint8Array;
      readonly run?: readonly TxnRecord[];
    }
  /** Leader only: asks for a `syncDone` once all that is proposed so far has been applied. */
  | { readonly type: 'sync'; readonly token: number }
  /** Learner only: a message for the leader (request, revalidate). */
  | { readonly type: 'toLeader'; readonly message: ZabMessage }
  /** Leader or learner: give up the role and look for a leader. */
  | { readonly type: 'resign'; readonly reason: string }
  /**
   * Let another peer lead, and do not lead again before `untilMs`. Of several peers that could, one
   * with the lowest of `ranks` is to lead; a peer without a rank has 0.
   */
  | {
      readonly type: 'handOver';
      readonly reason: string;
      readonly untilMs: number;
      readonly ranks?: ReadonlyMap<number, number>;
    }
  /** While this board is degraded, the peer leads only where nobody else can. */
  | { readonly type: 'boardDegraded'; readonly isDegraded: boolean }
  /** The run `boot` of the peer has announced, with the cluster's key, that it stops for good. */
  | {
      readonly type: 'failStop';
      readonly sid: number;
      readonly boot: string;
      readonly reason: string;
    }
  /** Stop taking part: close everything and say nothing more. */
  | { readonly type: 'stop' };
