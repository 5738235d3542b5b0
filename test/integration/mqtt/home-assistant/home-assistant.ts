/** Home Assistant as a process. It opens no port, and connects only to a broker on loopback. */
import assert from 'node:assert/strict';
import path from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { HOME_ASSISTANT, HOME_ASSISTANT_PYTHON } from '../../../helpers/interop/software.ts';
import { REPO_DIR } from '../../../helpers/servers/picket.ts';
import { Program, until } from '../../../helpers/system/processes.ts';

/** The longest wait is for a delay of 60 s. */
export const WAIT_MS = 150_000;
const SCRIPT = path.join(REPO_DIR, 'test/integration/mqtt/home-assistant/run_home_assistant.py');

interface Snapshot {
  readonly states: Readonly<Record<string, string>>;
  /** Entity ids by device name. */
  readonly devices: Readonly<Record<string, readonly string[]>>;
  readonly notifications: readonly string[];
}

export class HomeAssistant {
  private readonly program: Program;

  /** `dir` contains configuration.yaml. */
  constructor(dir: string, brokerPort: number) {
    this.program = new Program(HOME_ASSISTANT_PYTHON, [SCRIPT, dir, String(brokerPort)], {
      env: { PYTHONPATH: HOME_ASSISTANT.dir },
    });
  }

  get snapshots(): Snapshot[] {
    return this.lines.flatMap((it) =>
      it.startsWith('{"snapshot"') ? JSON.parse(it).snapshot : [],
    );
  }

  get current(): Snapshot {
    return this.snapshots.at(-1) ?? { states: {}, devices: {}, notifications: [] };
  }

  /** Its warnings and errors, and anything else that it printed. */
  get warnings(): string[] {
    return this.lines.filter((it) => !it.startsWith('{"snapshot"'));
  }

  callService(domain: string, service: string, data: object): void {
    this.program.write(`${JSON.stringify({ domain, service, data })}\n`);
  }

  /** Waits until all these entities have these states at once. */
  async awaitStates(expected: Readonly<Record<string, string | RegExp>>): Promise<void> {
    await this.until(`the states ${Object.entries(expected).join(' ')}`, ({ states }) =>
      Object.entries(expected).every(([id, state]) =>
        typeof state === 'string' ? states[id] === state : state.test(states[id] ?? ''),
      ),
    );
  }

  async awaitDevices(names: readonly string[]): Promise<void> {
    await this.until(`the devices ${names}`, ({ devices }) =>
      isDeepStrictEqual(Object.keys(devices).sort(), [...names].sort()),
    );
  }

  async until(what: string, condition: (snapshot: Snapshot) => boolean): Promise<void> {
    await until(what, WAIT_MS, () => condition(this.current)).catch((error) =>
      assert.fail([error, JSON.stringify(this.current, null, 1), ...this.warnings].join('\n')),
    );
  }

  /** Saves the registries, as a normal shutdown does. */
  async stop(): Promise<void> {
    this.program.closeInput();
    await this.program.awaitSuccess();
  }

  private get lines(): string[] {
    return this.program.output.split('\n').slice(0, -1);
  }
}
