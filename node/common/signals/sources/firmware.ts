/** The signals that only `vcgencmd` provides. */
import type { BoardModel } from '../board-model.ts';
import { type AgentReading, toAgentReading } from './host-readings.ts';
import { findInputVoltage } from './input-voltage.ts';
import { findThrottling } from './throttling.ts';
import type { RunProgram } from './vcgencmd.ts';

export async function readFirmware(model: BoardModel, run: RunProgram): Promise<AgentReading[]> {
  const voltage = findInputVoltage(model, run);
  const throttling = findThrottling(model, run);
  return [
    toAgentReading('inputVoltage', 'read' in voltage ? await voltage.read() : voltage),
    toAgentReading('throttling', 'read' in throttling ? await throttling.read() : throttling),
  ];
}
