/** The interface of host agent components, and the context that they receive. */
import type { PeerConfig } from '../../node/common/config/peer-config.ts';
import type { ClusterKey } from '../../node/core/boards/key-forms.ts';
import type { Clock } from '../../node/core/clock.ts';
import type { Log } from '../../node/core/log-sink.ts';
import type {
  BoardInfoMessage,
  ReadingsMessage,
  ServerStateMessage,
} from '../../node/server/net/local/host-messages.ts';

/** The local server, whether the host agent or something else started it. */
export interface LocalServer {
  /** Its latest status message; null before the first one. */
  readonly message: ServerStateMessage | null;
  /** Sends sensor readings or the hardware description, now or once the link is up again. */
  send(message: ReadingsMessage | BoardInfoMessage): void;
  /** This board is about to lose power: the server sends its dying gasp and halts. */
  notifyPowerFailure(reason: string): void;
  /** Stops the server gracefully (a leader transfers leadership first), without a restart. */
  stop(): Promise<void>;
  /** Undoes `stop`. Returns false if the server must be restarted externally. */
  restart(): boolean;
}

export interface HostContext {
  /** wiring.ts updates `config.servers` and `config.power` in place while the host agent runs. */
  readonly config: PeerConfig;
  readonly clock: Clock;
  readonly log: Log;
  /** Authenticates commands between host agents; undefined without `picket.cluster.keyFile`. */
  readonly clusterKey: ClusterKey | undefined;
  readonly server: LocalServer;
}

/** A component runs from `start` to `stop`. The host agent continues if one fails to start. */
export interface HostComponent {
  /** Rejects with a user-facing error. */
  start(): Promise<void>;
  stop(): Promise<void>;
}
