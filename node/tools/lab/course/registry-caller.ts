/** An HTTP client for the service registry. It fails over after a timeout, as the docs advise. */
import { isIPv4 } from 'node:net';
import { lookUpService } from '../../../common/names/resolver.ts';
import type { Board } from '../boards/boards.ts';
import type { WorkloadContext } from '../workload.ts';

export const REGISTRY_PORT_KEY = 'picket.isos.port';

/** Registry paths have three levels: a system, a group of services (CES), and a service. */
const SYSTEM = '/ISoS/ISyVector';
const CES = `${SYSTEM}/CesVector`;
const SERVICE = `${CES}/SerVector`;
const TIMEOUT_MS = 1500;

interface RegistryResponse {
  readonly ttl?: number;
  readonly instances?: readonly { readonly id: string }[];
}

export class RegistryCaller {
  readonly name: string;
  private readonly context: WorkloadContext;
  private readonly boards: readonly Board[];
  private boardIndex = 0;
  private isConnected = false;

  constructor(context: WorkloadContext, name: string, boards: readonly Board[]) {
    this.context = context;
    this.name = name;
    this.boards = boards;
  }

  /** Registers or renews this instance. Resolves to the granted TTL, or null on failure. */
  async register(ttlMs: number): Promise<number | null> {
    const body = JSON.stringify({ endpoint: `http://${this.name}.local:2060/Vector` });
    const path = `${SERVICE}/${this.name}?ttl=${ttlMs / 1000}`;
    const result = await this.call(path, { method: 'PUT', body });
    return result?.ttl === undefined ? null : result.ttl * 1000;
  }

  /** The ids of the instances; null if the board did not respond. */
  async lookUp(): Promise<string[] | null> {
    const result = await this.call(SERVICE, { method: 'GET' });
    return result && (result.instances ?? []).map(({ id }) => id);
  }

  /** Removes these instances and their parents, so that a run leaves nothing on real boards. */
  async remove(names: readonly string[]): Promise<void> {
    for (const path of [...names.map((name) => `${SERVICE}/${name}`), SERVICE, CES, SYSTEM]) {
      await this.call(path, { method: 'DELETE' });
    }
  }

  private async call(path: string, request: RequestInit): Promise<RegistryResponse | null> {
    const { recorder } = this.context;
    const board = this.boards[this.boardIndex % this.boards.length];
    const address = board?.ports.get(REGISTRY_PORT_KEY);
    const end = recorder.startRequest(this.name, request.method === 'GET' ? 'read' : 'write');
    const signal = AbortSignal.timeout(TIMEOUT_MS);
    const result = await lookUpService(address?.host ?? '', signal)
      .then((found) => found.find(isIPv4) ?? `[${found[0]}]`)
      .then((host) => fetch(`http://${host}:${address?.port}${path}`, { ...request, signal }))
      .then(decode)
      .catch(() => null);
    end(result === null ? 'unknown' : 'ok');
    if (result === null) this.boardIndex += 1;
    if (this.isConnected !== (result !== null)) {
      this.isConnected = result !== null;
      recorder.recordConnection(
        this.name,
        this.isConnected ? 'connected' : 'disconnected',
        board?.sid,
      );
    }
    return result;
  }
}

/** 404 is a valid response: the service does not exist. */
async function decode(response: Response): Promise<RegistryResponse | null> {
  const result: RegistryResponse = JSON.parse((await response.text()) || '{}');
  return response.ok || response.status === 404 ? result : null;
}
