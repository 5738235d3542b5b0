/** An HTTP client for the service registry. As in the manual, it fails over after a timeout. */
import type { Board } from '../boards/boards.ts';
import type { Stage } from '../workload.ts';

export const REGISTRY_PORT_KEY = 'picket.isos.port';

const SYSTEM = '/ISoS/ISyVector';
const CES = `${SYSTEM}/CesVector`;
const SERVICE = `${CES}/SerVector`;
const TIMEOUT_MS = 1500;

/** The response fields that the workload reads. */
interface Answer {
  readonly ttl?: number;
  readonly instances?: readonly { readonly id: string }[];
}

export class RegistryCaller {
  readonly name: string;
  private readonly stage: Stage;
  private readonly boards: readonly Board[];
  private turn = 0;
  private isConnected = false;

  constructor(stage: Stage, name: string, boards: readonly Board[]) {
    this.stage = stage;
    this.name = name;
    this.boards = boards;
  }

  /** Registers or renews this instance. Resolves to the granted TTL, or null on failure. */
  async register(ttlMs: number): Promise<number | null> {
    const body = JSON.stringify({ endpoint: `http://${this.name}.local:2060/Vector` });
    const answer = await this.call(`${SERVICE}/${this.name}?ttl=${ttlMs / 1000}`, {
      method: 'PUT',
      body,
    });
    return answer?.ttl === undefined ? null : answer.ttl * 1000;
  }

  /** The ids of the instances; null if the board did not respond. */
  async lookUp(): Promise<string[] | null> {
    const answer = await this.call(SERVICE, { method: 'GET' });
    return answer && (answer.instances ?? []).map(({ id }) => id);
  }

  /** Removes these instances and their parents, which would outlast the run on real boards. */
  async remove(names: readonly string[]): Promise<void> {
    for (const path of [...names.map((name) => `${SERVICE}/${name}`), SERVICE, CES, SYSTEM]) {
      await this.call(path, { method: 'DELETE' });
    }
  }

  private async call(path: string, request: RequestInit): Promise<Answer | null> {
    const { recorder } = this.stage;
    const board = this.boards[this.turn % this.boards.length];
    const address = board?.ports.get(REGISTRY_PORT_KEY);
    const end = recorder.request(this.name, request.method === 'GET' ? 'read' : 'write');
    const url = `http://${address?.host}:${address?.port}${path}`;
    const answer = await fetch(url, { ...request, signal: AbortSignal.timeout(TIMEOUT_MS) })
      .then(decode)
      .catch(() => null);
    end(answer === null ? 'unknown' : 'ok');
    if (answer === null) this.turn += 1;
    if (this.isConnected !== (answer !== null)) {
      this.isConnected = answer !== null;
      recorder.connection(this.name, this.isConnected ? 'connected' : 'disconnected', board?.sid);
    }
    return answer;
  }
}

/** 404 is a valid response: the service does not exist. */
async function decode(response: Response): Promise<Answer | null> {
  const answer: Answer = JSON.parse((await response.text()) || '{}');
  return response.ok || response.status === 404 ? answer : null;
}
