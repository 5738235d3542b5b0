/**
 * Polls the board as `picket board` does, and records every file and program that the sensors read.
 * The sensor code was written from documentation, so this record lets a user verify it against real
 * hardware.
 */
import { runProgram } from '../../../../firmware-host/host/sensors/run-program.ts';
import type { PeerConfig } from '../../../common/config/peer-config.ts';
import { helpCommand, picket } from '../../../common/formats/command-text.ts';
import { fieldOf } from '../../../common/formats/json.ts';
import { DISK_REMEDY, FAULT_REMEDIES, UPS_REMEDY } from '../../../common/signals/fault-remedies.ts';
import { DEFAULT_FAULT_RULES } from '../../../common/signals/fault-rules.ts';
import { traceReads } from '../../../common/signals/kernel-files.ts';
import { formatAction } from '../../../common/signals/signal-format.ts';
import type { RunProgram } from '../../../common/signals/sources/vcgencmd.ts';
import { type Findings, finding } from '../../../core/boards/finding.ts';
import { errorCode, errorMessage } from '../../../core/system-error.ts';
import { RunDirectoryFaultStore } from '../../../server/runtime/board/fault-store.ts';
import type { LocalServer } from '../../management/board/local-server.ts';
import { type BoardInspection, inspectBoard } from '../board/board-inspection.ts';
import { READ_ONLY_REMEDY } from './disk-findings.ts';

export interface SensorSource {
  /** A path, or a command line. */
  readonly source: string;
  /** Null if the file is missing or unreadable, or the program failed. */
  readonly output: string | null;
  /** Why the program failed. */
  readonly error?: string;
}

export interface BoardExamination extends BoardInspection {
  readonly sources: readonly SensorSource[];
}

const SENSORS_HELP = `see ${helpCommand('hardware/sensors')}`;
const FAULT_REMEDY = `fix that fault; the server then rejoins: ${SENSORS_HELP}`;

/** Without a configuration, uses the default fault policy and the root file system. */
export async function examineBoard(config: PeerConfig | undefined): Promise<BoardExamination> {
  const sources = new Map<string, SensorSource>();
  const run: RunProgram = async (program, args) => {
    const source = [program, ...args].join(' ');
    try {
      const output = await runProgram(program, args);
      sources.set(source, { source, output: output.trim() });
      return output;
    } catch (error) {
      // vcgencmd prints its errors on stdout.
      const message = `${errorMessage(error)}${fieldOf(error, 'stdout') ?? ''}`.trim();
      const reason = errorCode(error) === 'ENOENT' ? 'not installed' : message;
      sources.set(source, { source, output: null, error: reason });
      throw error;
    }
  };
  const inspection = await traceReads(
    (source, text) => sources.set(source, { source, output: text?.replace(/\0$/, '') ?? null }),
    () =>
      inspectBoard({
        rules: config?.faults ?? DEFAULT_FAULT_RULES,
        directory: config?.dataLogDir || '/',
        run,
        ...(config === undefined ? {} : { supplies: config.supplies }),
      }),
  );
  return { ...inspection, sources: [...sources.values()] };
}

export function* boardFindings(board: BoardInspection, local: LocalServer): Findings {
  const fault = new RunDirectoryFaultStore(local.config.dataDir).read();
  if (fault?.cause === 'card') {
    const text = `the disk has failed since this board booted: ${fault.reason}`;
    const remedy = `${DISK_REMEDY}. If it is in fact healthy, run: sudo picket board --clear`;
    yield finding('error', 'disk-failed', text, remedy);
  } else if (fault !== null && fault.returnedAtSeconds === null) {
    const remedy =
      (fault.cause === 'power' ? UPS_REMEDY : FAULT_REMEDIES[fault.cause]) ?? FAULT_REMEDY;
    yield finding('error', 'board', `the server halted on a board fault: ${fault.reason}`, remedy);
  }
  if (board.isReadOnly) {
    const text = `the disk of ${local.config.dataLogDir} is read-only`;
    yield finding('error', 'disk-read-only', text, READ_ONLY_REMEDY);
  }
  for (const it of board.findings) {
    const isSupply = it.signal === 'battery' || it.signal === 'mains';
    const mayNeedPolicy = it.action === 'observe' && (isSupply || it.signal === 'heat');
    const hint = mayNeedPolicy ? `; to see why it is only logged, run ${picket('board')}` : '';
    const remedy = `${FAULT_REMEDIES[it.signal] ?? SENSORS_HELP}${hint}`;
    if (it.signal === 'link') yield finding('error', 'link-down', it.reason, remedy);
    else {
      const text = `${it.reason}; if this persists, the server ${formatAction(it)}`;
      yield finding(it.action === 'observe' ? 'warning' : 'error', 'board', text, remedy);
    }
  }
}
