/** A device in the network, as its driver needs it: the way there, with the password read. */
import type { NetworkAccess } from '../../node/config/keys/power-line.ts';
import { readSecret } from '../../node/config/secret-file.ts';
import type { Timers } from '../../node/core/clock.ts';
import { DigestLogin } from './digest-login.ts';
import { RelayError } from './relay.ts';
import { reasonOf } from './said.ts';

export interface NetworkDevice {
  /** Of the broker where there is a topic, else of the device. */
  readonly url: string;
  readonly topic: string | undefined;
  readonly username: string | undefined;
  readonly password: string | undefined;
  readonly digest: DigestLogin;
  readonly timers: Timers;
}

export function networkDevice(access: NetworkAccess, timers: Timers): NetworkDevice {
  const { url, topic, username, passwordFile } = access;
  const password = readPassword(passwordFile);
  return { url, topic, username, password, digest: new DigestLogin(), timers };
}

/** For people. */
export function placeOf({ url, topic }: NetworkDevice): string {
  return topic === undefined ? url : `${topic} at ${url}`;
}

function readPassword(file: string | undefined): string | undefined {
  if (file === undefined) return undefined;
  try {
    return readSecret(file, { key: 'passwordFile', what: 'password', bytesMin: 1 }).text;
  } catch (error) {
    throw new RelayError(reasonOf(error));
  }
}
