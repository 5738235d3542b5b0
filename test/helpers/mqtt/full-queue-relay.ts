/**
 * Makes a proxy imitate mosquitto 2.0.16 and newer when a subscription fills a client's
 * queue: it drops the remaining retained messages and the acks that follow them.
 */
import { type BrokerProxy, PacketType } from './broker-proxy.ts';

const RETAINED_PUBLISH = 0x31;

export class FullQueueRelay {
  /** Accepted logins. */
  connections = 0;
  dropped = 0;

  constructor(proxy: BrokerProxy, queueMax: number) {
    let queued = 0;
    proxy.rewrite = (packet, type) => {
      if (type === PacketType.connack && packet[3] === 0) this.connections += 1;
      if (packet[0] === RETAINED_PUBLISH && packet.includes('picket/state')) queued += 1;
      if (type === PacketType.connack) queued = 0;
      const isDropped = queued > queueMax || (type === PacketType.suback && this.dropped > 0);
      if (isDropped) this.dropped += 1;
      if (type === PacketType.unsuback) queued = 0;
      return isDropped ? undefined : packet;
    };
  }
}
