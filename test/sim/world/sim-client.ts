/** The lab's recording client on a simulated machine. It can also renew a lease. */
import { EventEmitter } from 'node:events';
import type { Transport } from '../../../node/client/session/transport.ts';
import { RENEWAL } from '../../../node/client/session/zookeeper-session.ts';
import { encodeLengthPrefixed } from '../../../node/common/formats/frames.ts';
import { FrameParser } from '../../../node/common/jute/frame-parser.ts';
import { encodeRequestFrame } from '../../../node/common/jute/requests.ts';
import { JuteWriter } from '../../../node/common/jute/writer.ts';
import { Xid } from '../../../node/common/jute/xids.ts';
import { LIMITS } from '../../../node/core/limits.ts';
import { SYNC_CONFIRMED_PATH } from '../../../node/core/request/sync-probe.ts';
import type { Operation } from '../../../node/tools/lab/clients/history.ts';
import {
  RecordingClient,
  type RecordingClientOptions,
} from '../../../node/tools/lab/clients/recording-client.ts';
import type { Timeline } from '../../helpers/sim/virtual-time.ts';
import { SimMachine } from './sim-machine.ts';
import type { SimNetwork } from './sim-network.ts';

const CLIENT_PORT = 2181;

export interface SimClientOptions extends Omit<RecordingClientOptions, 'environment' | 'onIdle'> {
  readonly time: Timeline;
  readonly network: SimNetwork;
  /** The client may send another request. */
  readonly onIdle: (client: SimClient) => void;
}

export type Renewal = Pick<Operation, 'client' | 'session' | 'xid' | 'invokedMs'>;

export class SimClient extends RecordingClient {
  readonly host: SimMachine;
  readonly confirmedRenewals: Renewal[] = [];
  private transport: Transport | null = null;
  private renewal: Renewal | null = null;

  constructor({ time, network, onIdle, ...options }: SimClientOptions) {
    const host = new SimMachine(time, options.address);
    super({
      ...options,
      environment: {
        nowMs: () => time.nowMs,
        schedule: (delayMs, action) => host.schedule(delayMs, action),
        connect: (server) =>
          this.intercept(network.of(host).connect({ host: server, port: CLIENT_PORT })),
      },
      onIdle: () => onIdle(this),
    });
    this.host = host;
    host.startProcess();
    network.add(host);
  }

  /** Sends a renewal, unless one is in flight. */
  renew(): void {
    const { name: client, sessionRecord: session } = this;
    if (!this.isConnected || session === null || this.renewal !== null) return;
    this.renewal = { client, session, xid: Xid.renewal, invokedMs: this.environment.nowMs() };
    const writer = new JuteWriter();
    encodeRequestFrame(writer, Xid.renewal, RENEWAL);
    this.transport?.write(writer.take());
  }

  /** Shows the recording client the reply to a renewal as a ping reply, which has no order. */
  private intercept(socket: Transport): Transport {
    this.transport = socket;
    this.renewal = null;
    const proxy = Object.assign(new EventEmitter(), {
      write: (bytes: Uint8Array) => socket.write(bytes),
      destroy: () => socket.destroy(),
    });
    const parser = new FrameParser(LIMITS.replyBytesMax);
    socket.on('data', (chunk) => {
      parser.push(chunk);
      const frames: Buffer[] = [];
      for (let frame = parser.next(); frame !== null; frame = parser.next()) {
        if (frame.readInt32BE(0) === Xid.renewal && this.renewal !== null) {
          if (frame.includes(SYNC_CONFIRMED_PATH)) this.confirmedRenewals.push(this.renewal);
          this.renewal = null;
          frame.writeInt32BE(Xid.ping);
        }
        frames.push(encodeLengthPrefixed(frame));
      }
      proxy.emit('data', Buffer.concat(frames));
    });
    socket.on('error', (error) => proxy.emit('error', error));
    socket.on('close', () => proxy.emit('close'));
    socket.once('connect', () => proxy.emit('connect'));
    return proxy;
  }
}
