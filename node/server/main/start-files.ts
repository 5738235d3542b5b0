/**
 * Tells `picket doctor` and `picket config` which files differ from what this server read at its
 * start. Dates cannot show that, because a board without a clock battery starts at a wrong time.
 * The server compares the contents itself, so that nothing derived from a secret leaves it.
 */
import { readJaasFile } from '../../common/config/jaas.ts';
import type { PeerConfig } from '../../common/config/peer-config.ts';
import { CLUSTER_KEY, readSecret } from '../../common/config/secret-file.ts';
import { readTextFile } from '../../common/config/text-file.ts';
import { attempt, statOf } from '../../common/formats/optional-files.ts';
import type { Fields, LocalLink } from '../net/local/local-link.ts';

export const START_FILES = ['config', 'clusterKey', 'secondClusterKey', 'peerLogins'] as const;
export type StartFile = (typeof START_FILES)[number];

export class StartFiles {
  private readonly config: PeerConfig;
  private readonly atStart: Contents;

  constructor(config: PeerConfig) {
    this.config = config;
    this.atStart = { ...readContents(config), config: config.fileText?.reveal() };
  }

  handle(message: Fields, link: LocalLink): void {
    if (message.get('type') !== 'listChangedFiles') return;
    const now = readContents(this.config);
    const files = START_FILES.filter((it) => now[it] !== undefined && now[it] !== this.atStart[it]);
    link.send({ type: 'changedFiles', files });
  }
}

/** Undefined for a file that is unused or unreadable. */
type Contents = Readonly<Record<StartFile, string | undefined>>;

function readContents(config: PeerConfig): Contents {
  const readKey = (file: string): string => readSecret(file, CLUSTER_KEY).text;
  return {
    config: readIfFile(config.file, (file) => readTextFile(file)),
    clusterKey: readIfFile(config.clusterKeyFile, readKey),
    secondClusterKey: readIfFile(config.secondClusterKeyFile, readKey),
    peerLogins: readIfFile(config.sasl.jaasFile, (file) => readPeerLogins(file, config)),
  };
}

/** The rest of the file has the clients' users, which the server reloads. */
function readPeerLogins(file: string, { sasl, quorumSecurity }: PeerConfig): string {
  if (quorumSecurity.sasl === 'off') return '';
  const jaas = readJaasFile(file);
  const login = quorumSecurity.sasl === 'accept' ? null : jaas.login(sasl.quorumLearnerSection);
  return JSON.stringify([[...jaas.users(sasl.quorumServerSection)].sort(), login]);
}

/** A pipe cannot be read twice, and could block the server. */
function readIfFile(file: string | undefined, read: (file: string) => string): string | undefined {
  return file !== undefined && statOf(file)?.isFile() ? attempt(() => read(file)) : undefined;
}
