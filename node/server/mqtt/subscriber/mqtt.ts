/** `picket-zk/mqtt`: follows a subtree through the caller's MQTT.js client, also in browsers. */
import {
  BASE_RULE,
  DEFAULT_BASE,
  isValidBaseTopic,
} from '../../../common/config/keys/mqtt-base.ts';
import { isInteger, isObject } from '../../../common/formats/json.ts';
import { validatePath } from '../../../core/tree/path.ts';
import { PAGE_BYTES_MAX, PAGE_BYTES_MIN } from '../catch-up/protocol.ts';
import { ChangeFeed } from './change-feed.ts';
import type { FollowedTree, FollowOptions, MqttClientLike } from './mqtt-api.ts';
import { type Member, SharedClient } from './shared-client.ts';
import { type FollowerOptions, TreeFollower } from './tree-follower.ts';

export type * from './mqtt-api.ts';

const CALLBACKS = ['onState', 'onChange', 'onStatus'] as const;
const OPTIONS = ['path', 'topic', 'pageBytes', ...CALLBACKS];
/** Keeps a request within its size limit, at three bytes per character. */
const PATH_LENGTH_MAX = 1024;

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
  const shared = SharedClient.of(client);
  const feeds = new Set<ChangeFeed>();
  const problems = new Map<Member | TreeFollower, string | undefined>();
  let status: string | undefined;
  let isClosed = false;

  const call = (callback: () => void): void => {
    try {
      if (!isClosed) callback();
    } catch (error) {
      // Thrown here, it would interrupt the follower and stall MQTT.js's packet loop.
      queueMicrotask(() => {
        throw error;
      });
    }
  };
  const report = (): void => {
    const first = [...problems.values()].find((it) => it !== undefined);
    if (first === status) return;
    status = first;
    call(() => onStatus(first));
  };
  const join = (callbacks: Partial<FollowerOptions> = {}): Member => {
    const update = (source: Member | TreeFollower, problem: string | undefined): void => {
      if (problems.has(source)) problems.set(source, problem);
      report();
    };
    const follower: TreeFollower = new TreeFollower({
      ...{ path, topic, pageBytes, ...callbacks },
      name: crypto.getRandomValues(new Uint32Array(2)).join('-'),
      publish: (to, payload) => shared.publish(to, payload),
      onStatus: (it) => update(follower, it),
    });
    const member: Member = {
      ...{ follower, topic },
      onRefusal: (it) => update(member, it),
      onEnd: (error) => {
        for (const feed of feeds) feed.end(error);
      },
    };
    // A refusal comes first, because it explains why the leader does not reply.
    problems.set(member, undefined).set(follower, undefined);
    shared.add(member);
    return member;
  };
  const leave = (member: Member): void => {
    shared.remove(member);
    problems.delete(member);
    problems.delete(member.follower);
    report();
  };

  const main = join({
    onState: (znodes, reload) => call(() => onState?.(znodes, reload)),
    onChange: (change) => call(() => onChange?.(change)),
    warnsOfReload: () => !onState && (onChange !== undefined || feeds.size === 0),
  });
  return {
    znodes: main.follower.znodes,
    get position() {
      return main.follower.position;
    },
    changes: () => {
      let own: Member | undefined;
      const feed: ChangeFeed = new ChangeFeed(main.follower, {
        newFollower: () => {
          own = join();
          return own.follower;
        },
        onEnd: () => {
          feeds.delete(feed);
          if (own !== undefined) leave(own);
        },
      });
      feeds.add(feed);
      if (isClosed) void feed.return();
      else shared.checkEndSoon();
      return feed;
    },
    close: () => {
      isClosed = true;
      for (const feed of feeds) void feed.return();
      leave(main);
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
