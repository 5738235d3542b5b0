/** Sends commands to the host agents of other boards. Requires the cluster key. */

import { randomInt } from 'node:crypto';
import { FrameSplitter } from '../../../node/common/formats/frames.ts';
import type { ClusterKey } from '../../../node/core/boards/key-forms.ts';
import type { Timers } from '../../../node/core/clock.ts';
import { dial } from '../../../node/server/net/names.ts';
import type { NetAddress } from '../../../node/server/net/sockets.ts';
import {
  CHALLENGE_BYTES,
  RESPONSE_BYTES_MAX,
  signCommand,
  verifyResponse,
} from './authentication.ts';
import {
  createCommand,
  forwardProgress,
  HEARTBEAT_MS,
  HEARTBEAT_TIMEOUT_MS,
  type PowerCommand,
  type PowerMessage,
  type PowerOutcome,
  type ReportProgress,
} from './protocol.ts';

export interface RemoteAgentsOptions {
  readonly sid: number;
  readonly key: ClusterKey | undefined;
  /** Addresses of all other host agents, by sid. They may change. */
  readonly addresses: ReadonlyMap<number, NetAddress>;
  readonly timers: Timers;
}

/** Timeout for read-only queries, so that a board that is off does not delay the others. */
const QUERY_TIMEOUT_MS = 2000;

/** The maximum number of reconnects per command. */
const RECONNECTS_MAX = 3;

const KEY_MISMATCH =
  'rejects commands from this board: the file in picket.cluster.keyFile must be identical on both';

/** The host agent did not respond, or stopped responding. */
export class AgentUnreachableError extends Error {
  override readonly name = 'AgentUnreachableError';
  /** The command may have started, and its progress is unknown. */
  readonly mayHaveStarted: boolean;
  /** The host agent is running, but closed the connection on receiving the command. */
  readonly isRefused: boolean;

  constructor(message: string, { mayHaveStarted = false, isRefused = false } = {}) {
    super(message);
    this.mayHaveStarted = mayHaveStarted;
    this.isRefused = isRefused;
  }
}

export class RemoteAgents {
  private readonly options: RemoteAgentsOptions;

  constructor(options: RemoteAgentsOptions) {
    this.options = options;
  }

  /** The ids of the other host agents; empty without a cluster key. */
  get sids(): readonly number[] {
    return this.options.key === undefined ? [] : [...this.options.addresses.keys()];
  }

  /** Returns the board that host agent `sid` is switching; null if none or unreachable. */
  async querySwitchingBoard(sid: number): Promise<number | null> {
    return (await this.query(sid, 'busy'))?.switching ?? null;
  }

  /** Sends a read-only command. Resolves to null if the host agent is unreachable. */
  async query(sid: number, action: 'busy' | 'status'): Promise<PowerOutcome | null> {
    try {
      return await this.request(sid, createCommand(action), undefined, QUERY_TIMEOUT_MS);
    } catch (error) {
      if (error instanceof AgentUnreachableError) return null;
      throw error;
    }
  }

  /**
   * Like `request`, for a command that switches a board. If the connection times out, this
   * reconnects and waits for the outcome of the running command, without resending it.
   */
  async execute(sid: number, command: PowerCommand, report: ReportProgress): Promise<PowerOutcome> {
    const id = randomInt(2 ** 32);
    try {
      return await this.request(sid, { ...command, id }, report);
    } catch (error) {
      if (!(error instanceof AgentUnreachableError && error.mayHaveStarted)) throw error;
      for (let attempt = 0; attempt < RECONNECTS_MAX; attempt += 1) {
        report(`${error.message} Reconnecting.`, true);
        await new Promise<void>((resolve) => this.options.timers.after(HEARTBEAT_MS, resolve));
        const resumed = await this.request(sid, { ...createCommand('busy'), id }, report).catch(
          () => null,
        );
        // An empty text means that the agent does not know the command: it restarted, or never
        // received it.
        if (resumed?.text === '') break;
        if (resumed !== null) return resumed;
      }
      throw error;
    }
  }

  /** Rejects with AgentUnreachableError if nothing arrives in `timeoutMs` or heartbeats stop. */
  request(
    sid: number,
    command: PowerCommand,
    report: ReportProgress = () => undefined,
    timeoutMs = HEARTBEAT_TIMEOUT_MS,
  ): Promise<PowerOutcome> {
    const { sid: ownSid, key, addresses, timers } = this.options;
    const address = addresses.get(sid);
    if (key === undefined || address === undefined) {
      const message = `The host agent of board ${sid} is unknown.`;
      return Promise.reject(new AgentUnreachableError(message));
    }
    return new Promise((resolve, reject) => {
      const socket = dial(address);
      let mayHaveStarted = false;
      let isAborted = false;
      const abort = (): void => {
        isAborted = true;
        socket.destroy();
      };
      let cancel = timers.after(timeoutMs, abort);
      const exchange = new CommandExchange([ownSid, sid], command, key.first);
      socket.on('data', (chunk) => {
        const responses = exchange.read(chunk, (frame) => socket.write(frame));
        if (responses === null) return abort();
        for (const response of responses) {
          mayHaveStarted = true;
          cancel();
          cancel = timers.after(HEARTBEAT_TIMEOUT_MS, abort);
          forwardProgress(response, report);
          if (response.type !== 'outcome') continue;
          resolve(response.outcome);
          return abort();
        }
      });
      // The `close` handler reports the error.
      socket.on('error', () => undefined);
      socket.on('close', () => {
        cancel();
        const isRefused = exchange.isSent && !mayHaveStarted && !isAborted;
        // A command that was sent may have arrived even if no response did.
        mayHaveStarted ||= exchange.isSent && !isRefused;
        const noResponseText = mayHaveStarted ? 'has stopped responding' : 'does not respond';
        const problem = isRefused ? KEY_MISMATCH : noResponseText;
        const message = `The host agent of board ${sid} ${problem}.`;
        reject(new AgentUnreachableError(message, { mayHaveStarted, isRefused }));
      });
    });
  }
}

/** One exchange: receives the challenge, sends the command, and reads the responses. */
class CommandExchange {
  private readonly route: readonly [number, number];
  private readonly command: PowerCommand;
  private readonly key: Uint8Array;
  private readonly splitter = new FrameSplitter(RESPONSE_BYTES_MAX);
  private challenge: Buffer = Buffer.alloc(0);
  private mac: Buffer | null = null;
  private sequence = 0;

  constructor(route: readonly [number, number], command: PowerCommand, key: Uint8Array) {
    this.route = route;
    this.command = command;
    this.key = key;
  }

  get isSent(): boolean {
    return this.mac !== null;
  }

  /** Returns null if the remote end is not the intended host agent or has a different key. */
  read(chunk: Buffer, send: (frame: Buffer) => void): PowerMessage[] | null {
    let rest = chunk;
    if (this.mac === null) {
      const missingBytes = CHALLENGE_BYTES - this.challenge.length;
      this.challenge = Buffer.concat([this.challenge, chunk.subarray(0, missingBytes)]);
      if (this.challenge.length < CHALLENGE_BYTES) return [];
      const { frame, mac } = signCommand(this.command, this.route, this.challenge, this.key);
      this.mac = mac;
      send(frame);
      rest = chunk.subarray(missingBytes);
    }
    const responses = [];
    for (const content of this.splitter.split(rest) ?? [null]) {
      const response = content && verifyResponse(content, this.sequence++, this.mac, this.key);
      if (response === null) return null;
      responses.push(response);
    }
    return responses;
  }
}
