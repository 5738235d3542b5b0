/** Recognizes the client addresses of this board's server, and of the members of its ensemble. */
import { setMaxListeners } from 'node:events';
import type { HostPort } from '../../../client/session/connect-string.ts';
import { localNames } from '../../../common/config/local-names.ts';
import { attempt } from '../../../common/formats/optional-files.ts';
import { lookUp } from '../../../common/names/resolver.ts';
import { within } from '../../../common/names/waiting.ts';
import { clientAddressOf } from '../../../core/zab/membership/client-address.ts';
import type { BoardAccess } from './board-access.ts';

type Member = Parameters<typeof clientAddressOf>[0] & {
  readonly sid: number;
  readonly secureClientPort?: number | null | undefined;
};

interface Entry extends HostPort {
  readonly isOwn: boolean;
}

/** A dead board's name must not hold up a command for long. */
const LOOKUP_MS = 1500;

export class MemberNames {
  private readonly board: BoardAccess;
  private readonly ownSid: number | undefined;
  private readonly entries: Entry[] = [];

  constructor(board: BoardAccess, ownSid: number | undefined, members: readonly Member[]) {
    this.board = board;
    this.ownSid = ownSid;
    for (const { host, port } of [board.plain ?? [], board.secure ?? []].flat()) {
      // That name also stands for the wildcard address.
      const hosts =
        host === 'localhost' ? ['127.0.0.1', '::1', ...(attempt(localNames) ?? [])] : [];
      for (const it of [host, ...hosts]) this.entries.push({ host: it, port, isOwn: true });
    }
    this.add(members);
  }

  isOwn(address: HostPort): boolean {
    return this.find(address)?.isOwn === true;
  }

  isMember(address: HostPort): boolean {
    return this.find(address) !== undefined;
  }

  /** Adds `members`, and those of `named` that have a member's address under another name. */
  async learn(members: readonly Member[], named: readonly HostPort[]): Promise<void> {
    this.add(members);
    const unknown = named.filter((it) => !this.isMember(it));
    const aliases = await Promise.all(unknown.map((it) => this.findAlias(it)));
    this.entries.push(...aliases.filter((it) => it !== undefined));
  }

  private add(members: readonly Member[]): void {
    const { plain, secure } = this.board;
    for (const member of members) {
      const isOwn = member.sid === this.ownSid;
      const { host, port } = clientAddressOf(member, plain?.port ?? 0);
      this.entries.push({ host, port, isOwn });
      const securePort = member.secureClientPort ?? secure?.port;
      if (securePort) this.entries.push({ host: member.host, port: securePort, isOwn });
    }
  }

  private find({ host, port }: HostPort): Entry | undefined {
    const name = host.toLowerCase();
    return this.entries.find((it) => it.port === port && it.host.toLowerCase() === name);
  }

  private async findAlias({ host, port }: HostPort): Promise<Entry | undefined> {
    const done = new AbortController();
    setMaxListeners(0, done.signal);
    const resolve = (name: string) => lookUp(name, done.signal);
    const matches = this.entries
      .filter((it) => it.port === port)
      .map(async (entry) => {
        const [given, known] = await Promise.all([resolve(host), resolve(entry.host)]);
        return given.some((it) => known.includes(it)) ? { ...entry, host } : Promise.reject();
      });
    const match = await within(LOOKUP_MS, Promise.any(matches)).catch(() => undefined);
    done.abort();
    return match;
  }
}
