/** Checks a new zoo.cfg before it is written, as `picket check` and `picket doctor` would after. */
import type { ConfigProblem } from '../../config/config-error.ts';
import { hasTrait } from '../../config/keys/key-traits.ts';
import { type ConfigReadResult, readConfig } from '../../config/load-config.ts';
import { keyOf } from '../../config/settings.ts';
import type { LocalBoard, Values } from '../../management/board/local-board.ts';
import { checkFile } from '../../management/checks/judge.ts';
import { listLocalPorts, probePorts } from '../../management/checks/port-findings.ts';
import { CommandError } from '../../management/command/command-error.ts';
import { accessFindings } from '../doctor/access-findings.ts';
import { findMistakenUnits } from './units.ts';

const PRIVATE_TMP = /^(\/var)?\/tmp\//;
const FATAL_CODE = /^(store-unusable|port-in-use|port-denied|address-unavailable)$/;

/** Returns the warnings that the change adds. Throws CommandError if it would not work. */
export async function validate(
  board: LocalBoard,
  text: string,
  values: Values,
  acceptsAnyUnit = false,
): Promise<string[]> {
  const [before, after] = [board.read(), readConfig(text, { file: board.file })];
  for (const read of [before, after]) await checkFile(read);
  await probePorts(after, false);
  const describe = ({ key, message }: ConfigProblem): string => `${key}: ${message}`;
  const known = new Set(before.findings.warningDetails.map(describe));
  const ownPorts = listOwnPorts(board, before);
  const warnings = after.findings.warningDetails.filter((it) => {
    if (it.id?.code === 'port-in-use') return !ownPorts.includes(it.id.port);
    if (it.id?.code === 'address-unavailable' || it.id?.code === 'name-is-loopback')
      return keyOf(it.key) in values;
    return keyOf(it.key) in values || !known.has(describe(it));
  });
  const isFatal = ({ key, id, isIgnored }: ConfigProblem): boolean => {
    if (id !== undefined) return FATAL_CODE.test(id.code);
    if (typeof values[keyOf(key)] !== 'string') return false;
    return !hasTrait(key, 'risky') || isIgnored === true;
  };
  const errors = [...after.findings.problems, ...warnings.filter(isFatal)].map(describe);
  for (const it of accessFindings({ ...board.server, config: after.config }))
    if (it.severity === 'error') errors.push(`${it.text}; ${it.remedy}`);
  const hasOwnTmp = board.server.unit !== undefined && !PRIVATE_TMP.test(board.file);
  for (const [key, value] of !hasOwnTmp ? [] : Object.entries(values)) {
    if (hasTrait(key, 'file') && PRIVATE_TMP.test(value ?? ''))
      errors.push(`${key}: the service cannot see ${value}; move the file beside ${board.file}`);
  }
  const mistakes = findMistakenUnits(before.settings, after.settings);
  if (!acceptsAnyUnit) errors.push(...mistakes.map((it) => `${it}, or add --force`));
  if (errors.length === 0) return [...warnings.map(describe), ...mistakes];
  const heading = `nothing was changed, because ${board.file} would not work:`;
  throw CommandError.multiline([heading, ...errors.map((it) => `  ${it}`)].join('\n'));
}

function listOwnPorts({ server }: LocalBoard, before: ConfigReadResult): number[] {
  const written = listLocalPorts(before).map(({ port }) => port);
  const held = server.listeners.filter(
    ({ pid }) => pid !== undefined && pid === server.process?.pid,
  );
  // In a container, even root may not see the server's sockets.
  const seen =
    held.length > 0 ? held.map(({ port }) => port) : [before.config.http.admin?.port ?? 0];
  return [...written, ...(server.isRunning ? seen : [])];
}
