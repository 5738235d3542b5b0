/**
 * Finds out whether the DNS server has a zone named `local`, in which case nss-mdns leaves `.local`
 * names to DNS. nss-mdns asks before every lookup, and waits up to 10 s; this keeps the answer.
 */
import net from 'node:net';
import { RecordType, ResponseCode } from './dns-packet.ts';
import { readSystemFile } from './hosts-file.ts';
import { queryUdp } from './udp-query.ts';
import { within } from './waiting.ts';

const QUESTION = { name: 'local', type: RecordType.soa, isRecursive: true };
const DNS_PORT = 53;
/** The C library's limit. */
const SERVERS_MAX = 3;
const TIMEOUT_MS = 5000;
const REFRESH_MS = 60_000;

export class LocalZone {
  private readonly firstWaitMs: number;
  private servers: readonly string[] | undefined;
  /** By server. A server that falls silent keeps its last answer. */
  private answers = new Map<string, boolean>();
  private refreshAtMs = 0;
  private firstAnswer: Promise<unknown> | undefined;

  constructor(firstWaitMs: number) {
    this.firstWaitMs = firstWaitMs;
  }

  /** Undefined until a DNS server has answered. Only the first calls wait for that. */
  async exists(): Promise<boolean | undefined> {
    const lines = (await readSystemFile('/etc/resolv.conf')).matchAll(/^nameserver\s+([^\s;]+)/gm);
    const servers = [...lines].map(([, it = '']) => it).filter(net.isIP);
    if (servers.join() !== this.servers?.join()) {
      this.servers = servers;
      this.answers = new Map();
      this.firstAnswer = within(this.firstWaitMs, this.refresh(servers));
    } else if (performance.now() >= this.refreshAtMs) void this.refresh(servers);
    await this.firstAnswer;
    if (this.answers.size === 0 && servers.length > 0) return undefined;
    return [...this.answers.values()].includes(true);
  }

  /**
   * Whether every DNS server responds to `name` without an address. An error counts, because
   * systemd-resolved answers every `.local` question with one. Call `exists` first.
   */
  async isDeclined(name: string): Promise<boolean> {
    const question = { ...QUESTION, name: name.replace(/\.$/, ''), type: RecordType.a };
    const replies = await Promise.all(
      (this.servers ?? [])
        .slice(0, SERVERS_MAX)
        .map((address) =>
          queryUdp(question, [{ address, port: DNS_PORT }], { timeoutMs: this.firstWaitMs }),
        ),
    );
    return replies.length > 0 && replies.every((it) => it?.answers.length === 0);
  }

  /** Asks all servers at once, and resolves when the one that the system would use has answered. */
  private async refresh(servers: readonly string[]): Promise<void> {
    const { answers } = this;
    this.refreshAtMs = performance.now() + (answers.size > 0 ? REFRESH_MS : TIMEOUT_MS);
    const addresses = servers.length > 0 ? servers.slice(0, SERVERS_MAX) : ['127.0.0.1'];
    const queries = addresses.map(async (address) => {
      const server = { address, port: DNS_PORT };
      const reply = await queryUdp(QUESTION, [server], { timeoutMs: TIMEOUT_MS });
      if (reply?.code === ResponseCode.noError || reply?.code === ResponseCode.nameError)
        answers.set(address, reply.answers.length > 0);
      return answers.has(address);
    });
    for (const query of queries) if (await query) return;
  }
}
