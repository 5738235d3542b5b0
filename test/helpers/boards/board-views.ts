/** Builders for board views, and a fake server that serves them. */

import { systemClock } from '../../../node/common/system/system-clock.ts';
import type { BoardView, EnsembleView } from '../../../node/core/boards/board-report.ts';
import type { ServerView } from '../../../node/server/admin/view/view-types.ts';
import {
  type BoardsView,
  type BrdsResponse,
  brdsResponse,
} from '../../../node/server/admin/words/boards.ts';
import {
  fourLetterWhitelist,
  runFourLetterWord,
} from '../../../node/server/admin/words/four-letter.ts';
import { ClientPort } from '../../../node/server/net/client/client-port.ts';
import { FOLLOWER, RecordingControl } from '../admin/server-view.ts';
import { CLIENT_BOUNDS } from '../net/raw-sockets.ts';
import { RecordingLog } from '../system/recording-log.ts';

/** A healthy follower, with `overrides` applied. */
export function board(sid: number, overrides: Partial<BoardView> = {}): BoardView {
  return {
    sid,
    host: '127.0.0.1',
    clientPort: null,
    isObserver: false,
    role: 'following',
    health: 'sound',
    reason: '',
    sinceMs: null,
    celsius: 50 + sid,
    card: 'mmcblk0, 3 % used',
    facts: {},
    behind: 0,
    isSpare: true,
    ...overrides,
  };
}

/** What a server knows about another board without a Picket leader. */
export const UNKNOWN_BOARD: Partial<BoardView> = {
  role: null,
  health: null,
  celsius: null,
  card: null,
};

/** Three healthy boards as seen by server 1, with server 2 as the leader. */
export function ensemble(overrides: Partial<EnsembleView> = {}): EnsembleView {
  const boards = [board(1), board(2, { role: 'leading' }), board(3)];
  return { askedSid: 1, leaderSid: 2, boards, mayFail: 1, ...overrides };
}

export function boardsView(view: EnsembleView, overrides: Partial<BoardsView> = {}): BoardsView {
  return { ...FOLLOWER.boards, ...view, timeMs: 1_000_000_000, ...overrides };
}

/** A whole response to `brds`. */
export function brds(view: EnsembleView, overrides: Partial<BrdsResponse> = {}): BrdsResponse {
  return { ...brdsResponse({ ...FOLLOWER, boards: boardsView(view) }), ...overrides };
}

/** A loopback client port that only answers four-letter words. */
export class FourLetterStub {
  /** The server state that responses are built from; tests may change it. */
  view: ServerView;
  private readonly port: ClientPort;

  /** With `supportsBrds` false, it behaves like ZooKeeper. */
  static async start(view: Partial<ServerView>, supportsBrds = true): Promise<FourLetterStub> {
    const server = new FourLetterStub({ ...FOLLOWER, ...view }, supportsBrds);
    await server.port.start();
    return server;
  }

  private constructor(view: ServerView, supportsBrds: boolean) {
    this.view = view;
    const whitelist = fourLetterWhitelist([]);
    const control = new RecordingControl();
    this.port = new ClientPort({
      listenHost: '127.0.0.1',
      listenPort: 0,
      maxClientCnxns: 0,
      maxCnxns: 0,
      frameBytesMax: 1000,
      ...CLIENT_BOUNDS,
      handshakeTimeoutMs: 60_000,
      fourLetterWords: new Set(supportsBrds ? ['srvr', 'brds'] : ['srvr']),
      handlers: {
        onFrame: () => undefined,
        onFourLetterWord: (connection, word, argument) => {
          const server = { view: () => this.view, control, whitelist };
          const response = runFourLetterWord(word, argument, server);
          if (typeof response === 'string') connection.respond(response);
        },
        onClose: () => undefined,
      },
      log: new RecordingLog(),
      timers: systemClock,
      wallClockMs: () => 0,
    });
  }

  get clientPort(): number {
    return this.port.port;
  }

  async stop(): Promise<void> {
    await this.port.close();
  }
}
