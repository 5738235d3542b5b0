/** Decides which keys `picket config` may change, and which of them belong to one board. */

import { hasTrait } from '../../../common/config/keys/key-traits.ts';
import { findKnownKey, nearestKnownKey } from '../../../common/config/keys/known-keys.ts';
import type { ConfigReadResult } from '../../../common/config/load-config.ts';
import type { PeerConfig } from '../../../common/config/peer-config.ts';
import { Findings, Settings } from '../../../common/config/settings.ts';
import { helpCommand, picket } from '../../../common/formats/command-text.ts';
import { CommandError } from '../../management/command/command-error.ts';
import { adoptSharedKeys } from '../setup/shared-keys.ts';

type Procedure = readonly [keys: RegExp, help: string, applies?: (config: PeerConfig) => boolean];

/** Changed on one board at a time, these split the ensemble, lose data or lock root out. */
const PROCEDURES: readonly Procedure[] = [
  [
    /^(server|group|weight)\.|^(peerType|dynamicConfigFile|multiAddress\.enabled)$/,
    helpCommand('setups/reconfiguration#changing-the-members'),
  ],
  [/^clientPort(Address)?$/, helpCommand('setups/reconfiguration#changing-addresses')],
  [
    /^secureClientPort/,
    helpCommand('setups/reconfiguration#changing-addresses'),
    (it) => it.clientPort === 0,
  ],
  [/^data(Log)?Dir$/, helpCommand('start/install#changing-the-data-directory')],
  [/^picket\.cluster\.tls$/, helpCommand('operate/tls#stages')],
  [/^picket\.cluster\.\w+File$/, helpCommand('operate/tls#rotating-the-key')],
  [/^(sslQuorum|portUnification)$/, helpCommand('reference/security#zookeepers-sslquorum')],
  [
    /^ssl\.quorum\./,
    helpCommand('reference/security#zookeepers-sslquorum'),
    (it) => it.quorumSecurity.sslQuorum,
  ],
  [/^quorum\.auth\./, helpCommand('reference/security#sasl-between-servers')],
  [
    /^picket\.sasl\.jaasFile$/,
    helpCommand('reference/security#sasl-between-servers'),
    (it) => it.quorumSecurity.sasl !== 'off',
  ],
  [
    /^(reconfigEnabled|standaloneEnabled)$/,
    helpCommand('setups/reconfiguration#enabling-reconfiguration'),
  ],
  [/^db\.autocreate$/, helpCommand('operate/joining#enabling-automatic-voters')],
  [/^DigestAuthenticationProvider\./, helpCommand('reference/security#super-user-password')],
];

const NO_SETTINGS = new Settings('', '', new Findings());

/** Throws CommandError. A key that Picket does not use can be removed, but not set. */
export function checkKey(
  key: string,
  isRemoval: boolean,
  { config, settings }: ConfigReadResult,
): void {
  const known = /^[\w.-]+$/.test(key) ? findKnownKey(key) : undefined;
  if (known === undefined && !(isRemoval && settings.get(key) !== undefined)) {
    const nearest = nearestKnownKey(key);
    const hint =
      nearest === undefined
        ? `see ${helpCommand('reference/configuration')}`
        : `did you mean ${nearest}?`;
    throw new CommandError(`${key} is not a Picket or ZooKeeper key; ${hint}`);
  }
  if (known?.status !== 'supported') {
    if (isRemoval) return;
    const nearest = known?.name === key ? undefined : nearestKnownKey(key);
    const hint = nearest === undefined ? '' : `; did you mean ${nearest}?`;
    throw new CommandError(`${key} has no effect: ${known?.note}${hint}`);
  }
  for (const [keys, help, applies] of PROCEDURES) {
    if (!keys.test(key) || applies?.(config) === false) continue;
    const command = help.endsWith('#changing-the-members')
      ? `use ${picket('join')}, leave or members; `
      : '';
    throw new CommandError(`${key} needs a procedure: ${command}see ${help}`);
  }
  if (isRemoval || !hasTrait(key, 'secret')) return;
  const remedy = key.startsWith('SASL')
    ? `use ${picket('user add')}, and name that user in superUser`
    : `give ${key}Path=- instead, and type the password`;
  throw new CommandError(`${key}: other users can read a command line and zoo.cfg; ${remedy}`);
}

/** Whether the value suits this board alone, so that the others need not follow. */
export function isLocal(key: string, value: string | null): boolean {
  // One board's request for the full agent is no reason to run it on the others.
  if (key === 'picket.host.agent') return true;
  const text = value ?? '0.0.0.0';
  return key === 'clientPort' || adoptSharedKeys({ [key]: text }, NO_SETTINGS, '')[key] !== text;
}

/** An unknown key may be a misspelled secret, and an invalid URL may have a login. */
export function isSecret(key: string, value: string): boolean {
  const isUnused =
    findKnownKey(key)?.status !== 'supported' && !/^(-?\d{1,6}|true|false)$/.test(value);
  return isUnused || hasTrait(key, 'secret') || /:\/\/.*[@?]|:\S*@/.test(value);
}

/** An unknown key that resembles no other may be a password on a line of its own. */
export function showKey(key: string): string {
  return (findKnownKey(key) ?? nearestKnownKey(key)) === undefined ? '(unknown key)' : key;
}
