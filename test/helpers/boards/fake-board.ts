/** A fake board whose readings and findings the test sets, and an in-memory fault record. */
import type {
  BoardState,
  Finding,
  Reading,
  SignalName,
} from '../../../node/common/signals/signal.ts';
import type { BoardSource } from '../../../node/server/runtime/board/board-monitor.ts';
import type { Fault, FaultStore } from '../../../node/server/runtime/board/fault-store.ts';

export class FakeBoardSource implements BoardSource {
  readonly readings = new Map<SignalName, Reading>();
  findings: readonly Finding[] = [];

  get isClear(): boolean {
    return true;
  }

  async poll(): Promise<BoardState> {
    return { readings: new Map(this.readings), findings: this.findings };
  }

  resume(_signal: SignalName, _reason: string): void {}

  setReading(signal: SignalName, value: number, text = String(value)): void {
    this.readings.set(signal, { state: 'known', value, text });
  }

  /** Sets the only finding; null makes the board healthy. */
  setFinding(finding: Partial<Finding> | null): void {
    this.findings = finding === null ? [] : [createFinding(finding)];
  }
}

export function createFinding(overrides: Partial<Finding> = {}): Finding {
  return {
    signal: 'heat',
    action: 'degrade',
    asksFirst: false,
    reason: 'the processor is hot',
    sinceMs: 0,
    isBadNow: true,
    ...overrides,
  };
}

export class FakeFaultStore implements FaultStore {
  fault: Fault | null = null;
  seconds: () => number;

  constructor(seconds: () => number = () => 0) {
    this.seconds = seconds;
  }

  read(): Fault | null {
    return this.fault;
  }

  write(fault: Fault): void {
    this.fault = fault;
  }

  clear(): void {
    this.fault = null;
  }

  uptimeSeconds(): number {
    return this.seconds();
  }
}
