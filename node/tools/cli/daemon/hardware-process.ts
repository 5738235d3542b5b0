/**
 * Reads the hardware description in a child process. Inside the host agent, the library that
 * collects it would stay in memory and block the event loop for hundreds of milliseconds.
 */
import { execFile } from 'node:child_process';
import path from 'node:path';
import process from 'node:process';
import { promisify } from 'node:util';
import { type BoardFacts, parseBoardFacts } from '../../../core/boards/board-facts.ts';
import { MAIN_FILE } from '../../management/package-files.ts';

/** Listing the disks hangs while a network file system is unreachable. */
const TIMEOUT_MS = 120_000;

export const HARDWARE_PROGRAM = path.join(path.dirname(MAIN_FILE), 'hardware-command.js');

export async function readHardwareInfo(): Promise<BoardFacts> {
  const limits = { timeout: TIMEOUT_MS, killSignal: 'SIGKILL' } as const;
  const { stdout } = await promisify(execFile)(process.execPath, [HARDWARE_PROGRAM], limits);
  return parseBoardFacts(JSON.parse(stdout));
}
