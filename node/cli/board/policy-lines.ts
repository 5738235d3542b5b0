/** Formats the fault policy for the local board as a table. */
import { BoardSensors, type BoardSensorsOptions } from '../../../firmware-host/signals/board.ts';
import { formatPolicyRow } from '../../../firmware-host/signals/signal-format.ts';
import {
  HOST_SIGNALS,
  type HostSignal,
} from '../../../firmware-host/signals/sources/host-readings.ts';
import type { SupplyConfig } from '../../config/peer-config.ts';
import { systemClock } from '../../net/system-clock.ts';
import { formatTable } from '../common/table-lines.ts';

/** Wraps the action at word boundaries, to the 37 columns left on an 80-column terminal. */
const ACTION_LINE_PATTERN = /\S.{0,36}(?= |$)/g;

export interface PolicyLinesOptions extends Pick<BoardSensorsOptions, 'rules' | 'root' | 'device'> {
  readonly supplies?: SupplyConfig;
}

export async function formatPolicy(options: PolicyLinesOptions): Promise<string[]> {
  const { rules, supplies, ...location } = options;
  if (rules.isTrial) return ['board signals are only logged, because picket.trial is set'];
  const board = await BoardSensors.open({
    ...location,
    rules,
    timers: systemClock,
    // Stubs, so that these two signals are listed: a running server always measures them.
    longestPauseMs: () => 0,
    longestFlushMs: () => 0,
  });
  const { model, policy, monitoredSignals } = board;
  if (!model.isKnown) {
    return [`signals are only logged, because the limits of this board are unknown: ${model.name}`];
  }
  const rows = policy.rows.filter(({ signal, action }) => {
    return monitoredSignals.has(signal) && action !== 'observe';
  });
  const cells = rows.map(formatPolicyRow).flatMap(wrapAction);
  return [
    `fault policy for this ${model.name}:`,
    ...formatTable([['signal', 'limit', 'for', 'the server'], ...cells]),
    formatHostSignals(board, supplies),
  ];
}

/** Continues a long action on the next row, to keep the table narrow. */
function wrapAction(cells: readonly string[]): string[][] {
  const leading = cells.slice(0, -1);
  const lines = cells.at(-1)?.match(ACTION_LINE_PATTERN) ?? [];
  return lines.map((line, index) => [...leading.map((cell) => (index === 0 ? cell : '')), line]);
}

/** Lists the signals that the server receives only from a host agent. */
function formatHostSignals(
  { model, monitoredSignals }: BoardSensors,
  supplies: SupplyConfig | undefined,
): string {
  const { ups, mainsLost } = supplies ?? {};
  const isAvailable: Readonly<Record<HostSignal, boolean>> = {
    inputVoltage: !model.unsupportedSignals.has('inputVoltage'),
    throttling: true,
    battery: ups !== undefined,
    mains: ups !== undefined || mainsLost !== undefined,
  };
  const signals = HOST_SIGNALS.filter((it) => isAvailable[it] && !monitoredSignals.has(it));
  const hint =
    isAvailable.mains || monitoredSignals.has('mains') ? [] : ['a UPS configured in picket.ups'];
  return `a host agent (picket host) adds: ${[...signals, ...hint].join(', ')}`;
}
