/** The JAAS file and the names of its sections. The passwords stay in the file. */
import querystring from 'node:querystring';
import { JaasError, type JaasFile, readJaasFile } from '../jaas.ts';
import type { Settings } from '../settings.ts';
import type { ReadText } from '../text-file.ts';

export const JAAS_FILE_KEY = 'picket.sasl.jaasFile';

export interface SaslConfig {
  readonly jaasFile: string | undefined;
  /** The section with the users that clients log in as. */
  readonly serverSection: string;
  /** The section with a client's login. `picket` commands that read this file use it too. */
  readonly clientSection: string;
  /** The section with the users that other servers log in as. */
  readonly quorumServerSection: string;
  /** The section with this server's login to other servers. */
  readonly quorumLearnerSection: string;
}

/** Also reads a client's properties, where the keys have the prefix `zookeeper.`. */
export function readSasl(settings: Settings): SaslConfig {
  return {
    jaasFile: jaasPath(settings.text(JAAS_FILE_KEY)),
    serverSection: settings.text('sasl.serverconfig') ?? 'Server',
    clientSection: settings.text('sasl.clientconfig') ?? 'Client',
    quorumServerSection: settings.text('quorum.auth.server.saslLoginContext') ?? 'QuorumServer',
    quorumLearnerSection: settings.text('quorum.auth.learner.saslLoginContext') ?? 'QuorumLearner',
  };
}

/** Java also takes a `file:` URL, and a leading `=` that means "only this file". */
export function jaasPath(value: string | undefined): string | undefined {
  const name = value?.replace(/^=/, '');
  const path = /^file:(?:\/\/(?:localhost)?(?=\/))?(.*)$/i.exec(name ?? '')?.[1];
  return path === undefined ? name : querystring.unescape(path);
}

export interface JaasCheckOptions {
  /** This machine is not one of the servers, so the file may be absent. */
  readonly isRemoteCheck: boolean;
  readonly readText: ReadText | undefined;
}

/** Reads the JAAS file and passes it to each check. A JaasError becomes a finding. */
export function checkJaasFile(
  settings: Settings,
  { isRemoteCheck, readText }: JaasCheckOptions,
  checks: ReadonlyArray<(jaas: JaasFile) => void>,
): void {
  const file = jaasPath(settings.text(JAAS_FILE_KEY));
  if (file === undefined) return;
  try {
    const jaas = readJaasFile(file, readText?.(file));
    for (const check of checks) check(jaas);
  } catch (error) {
    if (!(error instanceof JaasError)) throw error;
    // EACCES is only a warning: the check may run as a user other than the server's.
    const isOnlyWarning = error.code === 'EACCES' || (isRemoteCheck && error.code !== undefined);
    if (isOnlyWarning) settings.warn(JAAS_FILE_KEY, error.message);
    else settings.problemWithTarget(JAAS_FILE_KEY, error.message);
  }
}
