/** Checks a new zoo.cfg before it is written, as `picket check` would after. */
import type { ConfigProblem } from '../../../common/config/config-error.ts';
import { type ConfigReadResult, readConfig } from '../../../common/config/load-config.ts';
import type { PeerConfig } from '../../../common/config/peer-config.ts';
import { keyOf } from '../../../common/config/settings.ts';
import type { LocalBoard, Values } from '../../management/board/local-board.ts';
import { checkFile, isForcible, isRefusedIfNew } from '../../management/checks/judge.ts';
import { isClosedByKeys, refuseOpenBroker } from '../../management/checks/open-broker.ts';
import { listLocalPorts, probePorts } from '../../management/checks/port-findings.ts';
import { CommandError } from '../../management/command/command-error.ts';
import { queryOwnServer } from '../../management/members/ensemble-state.ts';
import { checkFileAccess } from '../check/file-access.ts';

/** Returns the warnings that the change adds. Throws CommandError if it would not work. */
export async function validate(
  board: LocalBoard,
  text: string,
  values: Values,
  isForced = false,
): Promise<string[]> {
  const [before, after] = [board.read(), readConfig(text, { file: board.file })];
  for (const read of [before, after]) {
    await checkFile(read);
    checkFileAccess(read, board.server);
  }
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
  const isRefused = (warning: ConfigProblem): boolean => {
    if (!isRefusedIfNew(warning) || (isForced && isForcible(warning))) return false;
    // A port or file that cannot be used would fail the restart, whichever key has changed.
    if (warning.id !== undefined && !isForcible(warning)) return true;
    const key = keyOf(warning.key);
    return typeof values[key] === 'string' && values[key] !== before.settings.text(key);
  };
  const errors = [...after.findings.problems, ...warnings.filter(isRefused)].map(
    (it) => `${describe(it)}${isForcible(it) ? ', or add --force' : ''}`,
  );
  if (errors.length === 0) {
    await checkBroker(board, before.config, after.config);
    return warnings.map(describe);
  }
  const heading = `nothing was changed, because ${board.file} would not work:`;
  throw CommandError.multiline([heading, ...errors.map((it) => `  ${it}`)].join('\n'));
}

/** Any other change must work with the broker that an ensemble already has. */
async function checkBroker(board: LocalBoard, before: PeerConfig, after: PeerConfig) {
  const exposed = ({ mqtt }: PeerConfig): string =>
    JSON.stringify([mqtt?.url, mqtt?.username, mqtt?.tls?.keyStore, mqtt?.isPublic]);
  const isWidened =
    (after.mqtt?.publishesAll && !before.mqtt?.publishesAll) ||
    after.mqtt?.writes?.subtrees.some((it) => !before.mqtt?.writes?.subtrees.includes(it));
  const isBeingClosed = isClosedByKeys(after) && !isClosedByKeys(before);
  if (exposed(before) === exposed(after) && !isWidened && !isBeingClosed) return;
  // Only the running server knows whether `picket access close` has closed the ensemble.
  if (isClosedByKeys(after) || (await queryOwnServer(board))?.access === 'closed')
    await refuseOpenBroker(after.mqtt);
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
