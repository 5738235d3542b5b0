/** The lab's recording client on a simulated machine. */
import {
  RecordingClient,
  type RecordingClientOptions,
} from '../../../node/lab/clients/recording-client.ts';
import type { Network } from '../../../node/net/network.ts';
import type { Timeline } from '../../helpers/sim/virtual-time.ts';
import { SimMachine } from './sim-machine.ts';

const CLIENT_PORT = 2181;

/** The part of the network that a client needs. */
export interface ClientNetwork {
  add(host: SimMachine): void;
  of(host: SimMachine): Pick<Network, 'connect'>;
}

export interface SimClientOptions extends Omit<RecordingClientOptions, 'environment' | 'onIdle'> {
  readonly time: Timeline;
  readonly network: ClientNetwork;
  /** The client may send another request. */
  readonly onIdle: (client: SimClient) => void;
}

export class SimClient extends RecordingClient {
  readonly host: SimMachine;

  constructor({ time, network, onIdle, ...options }: SimClientOptions) {
    const host = new SimMachine(time, options.address);
    super({
      ...options,
      environment: {
        nowMs: () => time.nowMs,
        schedule: (delayMs, action) => host.schedule(delayMs, action),
        connect: (server) => network.of(host).connect({ host: server, port: CLIENT_PORT }),
      },
      onIdle: () => onIdle(this),
    });
    this.host = host;
    host.startProcess();
    network.add(host);
  }
}
