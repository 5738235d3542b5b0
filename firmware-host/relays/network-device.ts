/** The address and credentials of a network relay, with the password already read from its file. */
import type { NetworkAccess } from '../../node/common/config/keys/power-line.ts';
import type { TlsConfig } from '../../node/common/config/keys/tls-keys.ts';
import { readSecret } from '../../node/common/config/secret-file.ts';
import type { Timers } from '../../node/core/clock.ts';
import { describeError } from './device-response.ts';
import { DigestAuth } from './digest-auth.ts';
import { RelayError } from './relay.ts';

export interface NetworkDevice {
  /** The broker's URL if `topic` is set, or else the device's. */
  readonly url: string;
  readonly topic: string | undefined;
  readonly username: string | undefined;
  readonly password: string | undefined;
  readonly tls?: TlsConfig | undefined;
  readonly digest: DigestAuth;
  readonly timers: Timers;
}

export function createNetworkDevice(access: NetworkAccess, timers: Timers): NetworkDevice {
  const { url, topic, username, passwordFile, tls } = access;
  const password = readPassword(passwordFile);
  return { url, topic, username, password, tls, digest: new DigestAuth(), timers };
}

/** The device's address for messages. */
export function deviceAddress({ url, topic }: NetworkDevice): string {
  return topic === undefined ? url : `${topic} at ${url}`;
}

function readPassword(file: string | undefined): string | undefined {
  if (file === undefined) return undefined;
  try {
    return readSecret(file, { key: 'passwordFile', description: 'password', bytesMin: 1 }).text;
  } catch (error) {
    throw new RelayError(describeError(error));
  }
}
