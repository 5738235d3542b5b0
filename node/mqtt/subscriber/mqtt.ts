/** `picket-zk/mqtt`: follows a subtree through the caller's MQTT.js client, also in browsers. */
import { BASE_RULE, DEFAULT_BASE, isValidBaseTopic } from '../../config/keys/mqtt-base.ts';
import { validatePath } from '../../core/tree/path.ts';
import { isInteger, isObject } from '../../formats/json.ts';
import { PAGE_BYTES_MAX, PAGE_BYTES_MIN } from '../catch-up/protocol.ts';
import type { FollowedTree, FollowOptions, MqttClientLike } from './mqtt-api.ts';
import { TICK_MS, TreeFollower } from './tree-follower.ts';

export type * from './mqtt-api.ts';

const CALLBACKS = ['onState', 'onChange', 'onStatus'] as const;
const OPTIONS = ['path', 'topic', 'pageBytes', ...CALLBACKS];
/** Keeps a request within its size limit, at three bytes per character. */
const PATH_LENGTH_MAX = 1024;

/** The followers of one client share its subscriptions. */
const followersByClient = new WeakMap<MqttClientLike, Set<TreeFollower>>();

/**
 * Reports the state of a subtree, and then each change once and in order. The servers need
 * `picket.mqtt.catchUp=true`. Throws a TypeError for invalid arguments.
 */
export function followTree(client: MqttClientLike, options: FollowOptions = {}): FollowedTree {
  const problem = findProblem(client, options);
  if (problem !== null) throw new TypeError(`followTree: ${problem}`);
  const {
    path = '/',
    topic = DEFAULT_BASE,
    pageBytes,
    onState,
    onChange,
    onStatus = warn,
  } = options;
  const followers = followersByClient.get(client) ?? new Set();
  const isConnected = (): boolean => client.connected && !client.disconnecting;
  const call = (callback: () => void): void => {
    try {
      if (followers.has(follower)) callback();
    } catch (error) {
      // Thrown here, it would interrupt the follower and stall MQTT.js's packet loop.
      queueMicrotask(() => {
        throw error;
      });
    }
  };
  const follower = new TreeFollower({
    ...{ path, topic, pageBytes },
    name: crypto.getRandomValues(new Uint32Array(2)).join('-'),
    publish: (to, payload) => isConnected() && client.publish(to, payload, ignore),
    onState: (znodes, reload) => call(() => onState?.(znodes, reload)),
    onChange: (change) => call(() => onChange?.(change)),
    onStatus: (status) => call(() => onStatus(status)),
  });
  followersByClient.set(client, followers.add(follower));

  const decoder = new TextDecoder();
  const onMessage = (from: string, payload: Uint8Array): void => {
    if (from.startsWith(topic)) follower.onMessage(from, decoder.decode(payload));
  };
  const onConnect = (): void => {
    // Without `resubscribe`, MQTT.js skips filters that it believes the broker to have.
    const filters = Object.fromEntries(follower.filters.map((it) => [it, { qos: 1 as const }]));
    client.subscribe(Object.assign(filters, { resubscribe: true }), () =>
      call(() => follower.onConnect()),
    );
  };
  client.on('message', onMessage);
  client.on('connect', onConnect);
  if (isConnected()) onConnect();
  const timer = setInterval(() => client.disconnecting || follower.tick(), TICK_MS);
  // Only the client keeps a Node.js process alive. In a browser, the timer is a number.
  timer.unref?.();

  return {
    znodes: follower.znodes,
    get position() {
      return follower.position;
    },
    close: () => {
      if (!followers.delete(follower)) return;
      clearInterval(timer);
      client.removeListener('message', onMessage);
      client.removeListener('connect', onConnect);
      const inUse = [...followers].flatMap(({ filters }) => filters);
      client.unsubscribe(
        follower.filters.filter((it) => !inUse.includes(it)),
        ignore,
      );
    },
  };
}

function findProblem(client: MqttClientLike, options: FollowOptions): string | null {
  if (typeof client?.subscribe !== 'function')
    return 'client must be an MQTT.js client, as returned by mqtt.connect()';
  if (!isObject(options)) return "options must be an object, like { path: '/home' }";
  const unknown = Object.keys(options).find((name) => !OPTIONS.includes(name));
  if (unknown !== undefined) return `unknown option ${unknown}; use ${OPTIONS.join(', ')}`;
  for (const name of CALLBACKS) {
    if (!['undefined', 'function'].includes(typeof options[name]))
      return `${name} must be a function`;
  }
  const { path = '/', topic = DEFAULT_BASE, pageBytes = PAGE_BYTES_MAX } = options;
  if (typeof topic !== 'string' || !isValidBaseTopic(topic)) return `topic ${BASE_RULE}`;
  if (!isInteger(pageBytes, PAGE_BYTES_MIN, PAGE_BYTES_MAX)) {
    return `pageBytes must be an integer from ${PAGE_BYTES_MIN} to ${PAGE_BYTES_MAX}`;
  }
  if (typeof path !== 'string' || path.length > PATH_LENGTH_MAX) {
    return `path must be a znode path of at most ${PATH_LENGTH_MAX} characters`;
  }
  // These are valid names, but here they would almost always select nothing by mistake.
  if (/\/[#+*](\/|$)/.test(path)) return 'path covers its subtree, so remove the wildcard';
  return validatePath(path, false);
}

function warn(problem: string | undefined): void {
  // biome-ignore lint/suspicious/noConsole: the only output that browsers and Node.js share
  if (problem !== undefined) console.warn(`picket-zk/mqtt: ${problem}`);
}

/** Without a callback, MQTT.js emits an error event. A failed request is retried anyway. */
function ignore(): void {}
