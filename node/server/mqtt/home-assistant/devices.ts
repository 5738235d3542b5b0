/**
 * The messages of Home Assistant's device discovery. An entity has only one state topic, so role
 * and health are read from the topic that has the last will. They then stay correct even when all
 * servers are down.
 *
 * Ids are built from the base topic, which is unique on a broker. The bridge id (see bridge-id.ts)
 * is unsuitable: cloned ensembles share it, and it does not exist until a Picket server has been
 * the leader.
 */
import { DEFAULT_BASE, isValidBaseTopic } from '../../../common/config/keys/mqtt-base.ts';
import { BOARD_ROLES, SERVING_ROLES } from '../../../core/boards/board-report.ts';
import { STOPPED } from '../envelope.ts';
import { ensembleTopic, peerBoardTopic, peerStateTopic } from '../topics.ts';

export interface Member {
  readonly sid: number;
  readonly host: string;
  /** False for Apache ZooKeeper, for example. Its state then comes from the ensemble summary. */
  readonly hasBridge: boolean;
}

export interface DeviceOptions {
  readonly base: string;
  readonly prefix: string;
  readonly members: readonly Member[];
  /** Entities that read the ensemble summary become unavailable this long after its last update. */
  readonly expireAfterS: number;
}

type Component = Readonly<Record<string, unknown>>;

const STATE_CHARS_MAX = 255;
const HEALTHS = ['healthy', 'degraded', 'failed', 'offline', 'stopped'];
const ROLE = {
  name: 'Role',
  icon: 'mdi:account-group',
  device_class: 'enum',
  options: BOARD_ROLES,
};
const HEALTH = { name: 'Health', icon: 'mdi:heart-pulse', device_class: 'enum', options: HEALTHS };
const FINDINGS = {
  name: 'Findings',
  icon: 'mdi:stethoscope',
  device_class: 'enum',
  options: ['ok', 'warning', 'error'],
};

/** The payloads by topic: one device for each member, and one for the ensemble. */
export function deviceMessages(options: DeviceOptions): Map<string, string> {
  const { base, prefix, members } = options;
  const title = base === DEFAULT_BASE ? 'Picket' : `Picket ${base}`;
  const messages = new Map<string, string>();
  const add = (key: string, suffix: string, components: Record<string, Component>): void => {
    const id = `${idPrefix(base)}_${key}`;
    const name = `${title} ${key === 'ensemble' ? key : `server ${key}`}`;
    const entityId = `sensor.${name.toLowerCase().replace(/[^a-z0-9]+/g, '_')}`;
    const sensors = Object.entries(components).map(([field, component]) => {
      const ids = { unique_id: `${id}_${field}`, default_entity_id: `${entityId}_${field}` };
      return [field, { platform: 'sensor', ...ids, ...component }];
    });
    const message = {
      device: { identifiers: [id], name: name + suffix, manufacturer: 'Picket' },
      origin: { name: 'Picket' },
      components: Object.fromEntries(sensors),
      qos: 1,
    };
    messages.set(`${prefix}/device/${id}/config`, JSON.stringify(message));
  };
  for (const member of members) {
    add(String(member.sid), ` (${member.host})`, {
      ...(member.hasBridge
        ? selfReportedEntities(base, member)
        : entitiesFromSummary(options, member)),
      ...readings(base, member),
    });
  }
  add('ensemble', '', ensemble(options));
  return messages;
}

/** Whether `topic` can be one of this ensemble's devices, under any prefix. */
export function isDeviceTopic(base: string, topic: string): boolean {
  const [, prefix = '', id] = /^(.+)\/device\/(.+)_(?:\d+|ensemble)\/config$/.exec(topic) ?? [];
  return id === idPrefix(base) && isValidBaseTopic(prefix);
}

/** An id may have only letters, digits, `_` and `-`. Different base topics give different ids. */
function idPrefix(base: string): string {
  return `picket_${base.replace(/[^A-Za-z0-9]/gu, (it) => `-${it.codePointAt(0)?.toString(16)}-`)}`;
}

/**
 * The entities that a server reports itself. They have no `availability` setting, because a dead
 * board would then appear as "unavailable" instead of "offline".
 */
function selfReportedEntities(base: string, { sid }: Member): Record<string, Component> {
  const topic = peerStateTopic(base, sid);
  const exit = `'stopped' if m.get('reason') == '${STOPPED}' else 'failed' if m.get('reason')`;
  const healths = "{'sound': 'healthy', 'degraded': 'degraded', 'failed': 'failed'}";
  const health = `(${exit} else 'offline') if m.get('state') == 'offline'`;
  const worst = "m['findings'][0]['severity'] if m.get('findings') else 'ok'";
  return {
    role: { ...ROLE, ...read(topic, oneOf(BOARD_ROLES, "m.get('state')")) },
    health: {
      ...HEALTH,
      ...read(topic, `${health} else ${healths}.get(m.get('health'))`),
      ...attributes(topic, 'reason'),
    },
    findings: {
      ...FINDINGS,
      ...read(topic, `none if m.get('state', 'offline') == 'offline' else ${worst}`),
      ...attributes(topic, 'findings'),
    },
  };
}

function entitiesFromSummary(options: DeviceOptions, { sid }: Member): Record<string, Component> {
  const role = `m.get('roles', {}).get('${sid}')`;
  return {
    role: { ...ROLE, ...readSummary(options, oneOf(BOARD_ROLES, role)) },
    health: { ...HEALTH, ...readSummary(options, `'offline' if ${role} == 'offline' else none`) },
  };
}

function readings(base: string, { sid }: Member): Record<string, Component> {
  const topic = peerBoardTopic(base, sid);
  // When the last server fails, its stale readings stay retained on the broker. Availability
  // therefore comes from the state topic, which the last will sets to offline.
  const measurement = {
    state_class: 'measurement',
    availability: [availability(base, sid, "m.get('state', 'offline') != 'offline'")],
  };
  return {
    reason: {
      name: 'Reason',
      icon: 'mdi:text-box-outline',
      ...read(topic, `m.get('reason', '')[:${STATE_CHARS_MAX}]`),
      ...attributes(topic, 'reason'),
    },
    temperature: {
      name: 'Temperature',
      device_class: 'temperature',
      unit_of_measurement: '°C',
      suggested_display_precision: 0,
      ...measurement,
      ...read(topic, "m.get('celsius')"),
    },
    card_wear: {
      name: 'Card wear',
      icon: 'mdi:micro-sd',
      unit_of_measurement: '%',
      ...measurement,
      ...read(topic, "m.get('wearPercent')"),
      ...attributes(topic, 'card'),
    },
  };
}

function ensemble(options: DeviceOptions): Record<string, Component> {
  return {
    leader: { name: 'Leader', icon: 'mdi:crown', ...readSummary(options, "m.get('leader')") },
    tolerated_failures: {
      name: 'Tolerated failures',
      icon: 'mdi:shield-check',
      state_class: 'measurement',
      ...readSummary(options, "m.get('toleratedFailures')"),
    },
  };
}

/** The value expires, because no last will is sent if all servers die while the broker is down. */
function readSummary({ base, members, expireAfterS }: DeviceOptions, value: string): Component {
  const isServing = `m.get('state') in ${JSON.stringify(SERVING_ROLES)}`;
  return {
    ...read(ensembleTopic(base), value),
    expire_after: expireAfterS,
    availability_mode: 'any',
    availability: members.map(({ sid }) => availability(base, sid, isServing)),
  };
}

function availability(base: string, sid: number, condition: string): Component {
  const value = `'online' if ${condition} else 'offline'`;
  return { topic: peerStateTopic(base, sid), value_template: template(value) };
}

/** A missing value renders as `None`, which Home Assistant shows as unknown. */
function read(topic: string, value: string): Component {
  return { state_topic: topic, value_template: template(value) };
}

function attributes(topic: string, field: string): Component {
  const value = `{'${field}': m.get('${field}')} | tojson`;
  return { json_attributes_topic: topic, json_attributes_template: template(value) };
}

/** Maps a value outside `options` to none, because a later Picket version may add values. */
function oneOf(options: readonly string[], value: string): string {
  return `${value} if ${value} in ${JSON.stringify(options)} else none`;
}

/** `m` is the message, or empty when its topic is cleared. */
function template(value: string): string {
  return `{% set m = value_json if value_json is mapping else {} %}{{ ${value} }}`;
}
