/** A fake learner that implements only the handshake. */
import { TreeImage } from '../../../node/core/tree/tree-image.ts';
import type { ZabMessage } from '../../../node/core/zab/messages.ts';
import { makeZxid } from '../../../node/core/zxid.ts';
import { QuorumPort } from '../../../node/server/net/peer/quorum-port.ts';
import { until } from '../system/processes.ts';
import { RecordingLog } from '../system/recording-log.ts';

const WAIT_MS = 20_000;

export class Impostor {
  readonly received: ZabMessage[] = [];
  isDown = false;
  private readonly port: QuorumPort;
  private readonly link: number;

  constructor(sid: number, leader: { readonly sid: number; readonly quorumPort: number }) {
    this.port = new QuorumPort({
      sid,
      listenHost: '127.0.0.1',
      listenPort: 0,
      peers: new Map([[leader.sid, { host: '127.0.0.1', port: leader.quorumPort }]]),
      cnxTimeoutMs: WAIT_MS,
      packetBytesMax: 16 * 1024 * 1024,
      outboundBytesMax: 64 * 1024 * 1024,
      learnersMax: 1,
      newImage: () => new TreeImage(),
      handlers: {
        onAccept: () => undefined,
        onUp: () => undefined,
        onMessage: (_, message) => this.received.push(message),
        onDown: () => {
          this.isDown = true;
        },
      },
      log: new RecordingLog(),
    });
    this.link = this.port.dial(leader.sid);
  }

  send(message: ZabMessage): void {
    this.port.send(this.link, message);
  }

  /** Waits for a message of this type; null if the leader disconnects instead. */
  async receive(type: ZabMessage['type']): Promise<ZabMessage | null> {
    return await until(`${type} from the leader`, WAIT_MS, () => {
      const message = this.received.find((it) => it.type === type);
      return message ?? (this.isDown ? null : undefined);
    });
  }

  /** Runs the handshake up to NEWLEADER. Returns the epoch, or null if the leader refuses. */
  async receiveHistory(sid: number, lastZxid: number): Promise<number | null> {
    const info = { acceptedEpoch: 0, sid, protocolVersion: 0x10000, configVersion: 0 };
    this.send({ type: 'learnerInfo', isObserver: false, ...info });
    const leaderInfo = await this.receive('leaderInfo');
    if (leaderInfo?.type !== 'leaderInfo') return null;
    this.send({ type: 'ackEpoch', lastZxid, currentEpoch: 0 });
    return (await this.receive('newLeader')) === null ? null : leaderInfo.epoch;
  }

  /** Runs the handshake up to UPTODATE; false if the leader refuses. */
  async join(sid: number, lastZxid: number): Promise<boolean> {
    const epoch = await this.receiveHistory(sid, lastZxid);
    if (epoch === null) return false;
    this.send({ type: 'ack', zxid: makeZxid(epoch, 0) });
    return (await this.receive('upToDate')) !== null;
  }

  async close(): Promise<void> {
    await this.port.closeAll();
  }
}
