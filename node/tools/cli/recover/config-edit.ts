/** Puts the recovered members into zoo.cfg and its dynamicConfigFile. */

import { SERVER_KEYS } from '../../../common/config/keys/picket-keys.ts';
import { loadConfig, readConfigText } from '../../../common/config/load-config.ts';
import { isMembershipKey } from '../../../common/config/membership.ts';
import type { PeerConfig } from '../../../common/config/peer-config.ts';
import { readBytesIfExists } from '../../../common/config/text-file.ts';
import {
  findServer,
  isReconfiguration,
  type Membership,
  sidsWithRole,
} from '../../../core/zab/membership/configuration.ts';
import { formatServerLine, type ServerSpec } from '../../../core/zab/membership/server-line.ts';
import { editConfig, type FileEdit } from '../../management/board/config-editor.ts';

/**
 * Returns an edit for each file that changes. Applied in this order, every edit leaves a valid
 * configuration.
 */
export function planEdits(
  config: PeerConfig,
  members: Membership,
  command = 'recover',
): FileEdit[] {
  const servers = members.servers.map((server) => {
    const listed = findServer(config, server.sid);
    // Keep the address from the local zoo.cfg, because each board may reach the server by another
    // address. After a reconfiguration, however, all boards use the same server lines.
    const isReconfigured = isReconfiguration(members.configVersion);
    return listed === undefined || isReconfigured ? server : { ...listed, role: server.role };
  });
  const lineOf = (it: ServerSpec): string => `server.${it.sid}=${formatServerLine(it)}`;
  const newLines = servers.map(lineOf).filter((it) => !config.servers.map(lineOf).includes(it));
  // A single voter must not run standalone, or it could neither add members nor reject the lost
  // servers if they return.
  const disablesStandalone =
    sidsWithRole(servers, 'participant').length === 1 && config.standaloneEnabled;
  const isObsolete = (key: string): boolean => {
    if (key === 'standaloneEnabled') return disablesStandalone;
    if (key === 'peerType')
      return config.isObserver && findServer(members, config.sid)?.role !== 'observer';
    const [, prefix = '', number] = /^(.+\.)(\d+)$/.exec(key) ?? [];
    if (prefix !== 'server.' && !(prefix in SERVER_KEYS))
      return isMembershipKey(key) && members.groups.size === 0;
    const server = servers.find(({ sid }) => sid === Number(number));
    if (prefix !== 'server.') return server === undefined && !config.reconfigEnabled;
    return server === undefined || newLines.includes(lineOf(server));
  };
  const dynamicFile = config.dynamicConfigFile ?? null;
  const settings = disablesStandalone ? ['standaloneEnabled=false'] : [];
  const edits = [
    editConfig(
      command,
      config.file,
      isObsolete,
      dynamicFile === null ? [...settings, ...newLines] : settings,
    ),
    ...(dynamicFile === null ? [] : [editConfig(command, dynamicFile, isObsolete, newLines)]),
  ];
  return edits.filter((it) => it.removedKeys.length + it.addedLines.length > 0);
}

/** Throws ConfigError if a server would not start from the edited files. */
export function validateEdits(config: PeerConfig, edits: readonly FileEdit[]): void {
  const { file } = config;
  const readText = (name: string): Buffer | undefined =>
    edits.find((it) => it.file === name)?.bytes ?? readBytesIfExists(name);
  const hasDynamicFile = edits.some((it) => it.file !== file);
  loadConfig(readConfigText(file, readText), hasDynamicFile ? { file, readText } : { file });
}

export function describeEdit({ file, removedKeys, addedLines }: FileEdit): string {
  const steps = [
    ...(removedKeys.length > 0 ? [`comment out ${removedKeys.join(', ')}`] : []),
    ...(addedLines.length > 0 ? [`add ${addedLines.join(', ')}`] : []),
  ];
  return `In ${file}, ${steps.join(', and ')}`;
}
