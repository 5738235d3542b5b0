/**
 * All outputs of a Zab peer, as plain data. The runtime must execute them in order. An ACK or
 * ACKEPOCH is emitted only after the runtime has reported its write as durable, so the runtime
 * never has to delay an output for a write. `facts` holds the structured fields of a log line.
 */
import type { LogFields } from '../invariant.ts';
import type { Zxid } from '../zxid.ts';
import type { Notification } from './election/vote.ts';
import type { HistoryEntry } from './history.ts';
import type { EnsembleId } from './identity.ts';
import type { JournalRecord } from './journal-record.ts';
import type { ZabMessage } from './messages.ts';
import type { VoterList } from './voter-list.ts';

export type Role = 'looking' | 'leading' | 'following' | 'observing';

/** Why a peer must halt. The exit codes are in server/runtime/halt.ts. */
export type HaltCause = 'unmatchedCommit' | 'lostWrites' | 'epochExhausted';

export type Output =
  /** Send to the peer's election port. A newer notification replaces an unsent older one. */
  | { readonly type: 'notify'; readonly to: number; readonly notification: Notification }
  /** Dial the quorum port of `sid`; answered by `linkUp` or `dialFailed` with `attempt`. */
  | { readonly type: 'dial'; readonly sid: number; readonly attempt: number }
  /** Ask `sid` for a sign of life on a new connection; `probeAnswered` follows if it gives one. */
  | { readonly type: 'probeServer'; readonly sid: number }
  /** Replace the election connections to the voters, which may have died silently. */
  | { readonly type: 'reconnectToVoters' }
  | { readonly type: 'send'; readonly link: number; readonly message: ZabMessage }
  /** Send SNAP with a tree that reflects all `apply` outputs so far, and no later ones. */
  | { readonly type: 'sendSnapshot'; readonly link: number }
  | { readonly type: 'close'; readonly link: number; readonly reason: string }
  /** Answered by `durable`. Store `committed`, the last known commit, with the records. */
  | {
      readonly type: 'append';
      readonly records: readonly JournalRecord[];
      readonly committed: Zxid;
      readonly token: number;
    }
  /** Replace the voter lists on disk. Answered by `votersStored` with `token` once durable. */
  | { readonly type: 'storeVoters'; readonly lists: readonly VoterList[]; readonly token: number }
  /** Replace the stored ensemble id. Answered by `idStored` with `token`. */
  | { readonly type: 'storeId'; readonly ensemble: EnsembleId; readonly token: number }
  /**
   * Build a tree from the leader's image, apply `replay` to it, and write it as the snapshot of
   * `zxid`. A fuzzy image may already contain effects of `replay`. Answered by `snapshotInstalled`.
   */
  | {
      readonly type: 'installSnapshot';
      readonly image: unknown;
      readonly imageZxid: Zxid;
      readonly replay: readonly HistoryEntry[];
      readonly zxid: Zxid;
      readonly token: number;
    }
  /** Replace this peer's tree with the one built by the `installSnapshot` with this token. */
  | { readonly type: 'adoptSnapshot'; readonly token: number; readonly zxid: Zxid }
  /** Apply these committed transactions to the tree, in order. */
  | { readonly type: 'apply'; readonly entries: readonly HistoryEntry[] }
  /** The peer starts serving (leading, following, observing) or stops serving (looking). */
  | {
      readonly type: 'role';
      readonly role: Role;
      /** The sid of the leader; -1 while looking. */
      readonly leader: number;
      readonly epoch: number;
    }
  /** `ZabPeer.configurations` has changed. Server addresses may have changed too. */
  | { readonly type: 'membership' }
  /** Leader: a REQUEST, REVALIDATE, PING (with touched sessions), digest or board report. */
  | {
      readonly type: 'fromLearner';
      readonly link: number;
      readonly sid: number;
      readonly message: ZabMessage;
    }
  /** Leader: this learner cannot join until an operator resolves the problem. */
  | { readonly type: 'learnerRefused'; readonly sid: number; readonly reason: string }
  /** Learner: a `revalidated`, `sync`, `diverged` or `boards` message from the leader. */
  | { readonly type: 'fromLeader'; readonly message: ZabMessage }
  /** Learner: answer this ping with the sessions touched since the last one. */
  | { readonly type: 'answerPing'; readonly link: number; readonly zxid: Zxid }
  /** Leader: another peer is about to take over; further proposals are dropped. */
  | { readonly type: 'stopProposing' }
  /** Leader: a quorum has confirmed the `sync` input, and all proposals before it are applied. */
  | { readonly type: 'syncDone'; readonly token: number }
  | {
      readonly type: 'log';
      readonly level: 'debug' | 'info' | 'warn' | 'error';
      readonly text: string;
      readonly facts: LogFields;
    }
  | {
      readonly type: 'halt';
      readonly cause: HaltCause;
      readonly text: string;
      readonly facts: LogFields;
    };
