/**
 * Puts the recovered members into zoo.cfg and its dynamicConfigFile. Lines that no longer apply
 * become comments, and all others stay as they are.
 */
import fs from 'node:fs';
import path from 'node:path';
import { loadConfig } from '../../config/load-config.ts';
import { isMembershipKey } from '../../config/membership.ts';
import type { PeerConfig } from '../../config/peer-config.ts';
import { parseProperties } from '../../config/properties.ts';
import { readTextFile, readTextIfExists } from '../../config/text-file.ts';
import {
  findServer,
  isReconfiguration,
  type Membership,
  sidsWithRole,
} from '../../core/zab/membership/configuration.ts';
import { formatServerLine, type ServerSpec } from '../../core/zab/membership/server-line.ts';
import { realPath } from '../../formats/optional-files.ts';
import { accessErrorCode } from '../../log/denied-access.ts';
import { OsDisk } from '../../log/os-disk.ts';
import { replaceFileSync } from '../../log/replace-file.ts';

export interface FileEdit {
  readonly file: string;
  readonly text: string;
  readonly removedKeys: readonly string[];
  readonly addedLines: readonly string[];
}

/**
 * Returns an edit for each file that changes. Applied in this order, every edit leaves a valid
 * configuration.
 */
export function planEdits(config: PeerConfig, members: Membership): FileEdit[] {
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
    const [, kind, number] = /^(server|picket\.domain|picket\.power)\.(\d+)$/.exec(key) ?? [];
    if (kind === undefined) return isMembershipKey(key) && members.groups.size === 0;
    const server = servers.find(({ sid }) => sid === Number(number));
    if (kind !== 'server') return server === undefined && !config.reconfigEnabled;
    return server === undefined || newLines.includes(lineOf(server));
  };
  const dynamicFile = config.dynamicConfigFile ?? null;
  const settings = disablesStandalone ? ['standaloneEnabled=false'] : [];
  const edits = [
    edit(config.file, isObsolete, dynamicFile === null ? [...settings, ...newLines] : settings),
    ...(dynamicFile === null ? [] : [edit(dynamicFile, isObsolete, newLines)]),
  ];
  return edits.filter((it) => it.removedKeys.length + it.addedLines.length > 0);
}

/** Throws ConfigError if a server would not start from the edited files. */
export function validateEdits(config: PeerConfig, edits: readonly FileEdit[]): void {
  const { file } = config;
  const readText = (name: string): string | undefined =>
    edits.find((it) => it.file === name)?.text ?? readTextIfExists(name);
  const hasDynamicFile = edits.some((it) => it.file !== file);
  loadConfig(readText(file) ?? '', hasDynamicFile ? { file, readText } : { file });
}

export function isWritable({ file }: FileEdit): boolean {
  const target = realPath(file) ?? file;
  return [target, path.dirname(target)].every((it) => !accessErrorCode(it, fs.constants.W_OK));
}

/** Replaces the file atomically and durably, and keeps its owner and mode. */
export function writeEdit({ file, text }: FileEdit): void {
  const target = fs.realpathSync(file);
  const options = { permissions: fs.statSync(target), temporary: `${target}.recovery` };
  replaceFileSync(new OsDisk(), target, text, options);
}

export function describeEdit({ file, removedKeys, addedLines }: FileEdit): string {
  const steps = [
    ...(removedKeys.length > 0 ? [`comment out ${removedKeys.join(', ')}`] : []),
    ...(addedLines.length > 0 ? [`add ${addedLines.join(', ')}`] : []),
  ];
  return `In ${file}, ${steps.join(', and ')}`;
}

function edit(file: string, isObsolete: (key: string) => boolean, addedLines: string[]): FileEdit {
  const { text } = readTextFile(file);
  const lines = text.split(/\r\n|\r|\n/);
  const obsolete = parseProperties(text).entries.filter(({ key }) => isObsolete(key));
  for (const { line, continuations } of obsolete) {
    for (let index = line - 1; index < line + continuations.length; index += 1)
      lines[index] = `# Before picket recover: ${lines[index]}`;
  }
  if (lines.at(-1) === '') lines.pop();
  // Start with a blank line, in case the file's last line ends with a continuation backslash.
  const added = addedLines.length > 0 ? ['', '# Added by picket recover', ...addedLines] : [];
  return {
    file,
    text: [...lines, ...added, ''].join(fs.readFileSync(file).includes('\r') ? '\r\n' : '\n'),
    removedKeys: [...new Set(obsolete.map(({ key }) => key))],
    addedLines,
  };
}
