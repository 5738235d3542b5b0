/**
 * An ensemble of Apache ZooKeeper servers (sids 1..apache) and Picket servers (the following sids).
 * The start order determines the first leader, because a quorum elects one before the others start.
 */

import type { Ensemble, EnsembleServer } from '../servers/ensemble.ts';
import { claimMembers, PicketEnsemble, STABLE_LEADER } from '../servers/picket.ts';
import { ApacheEnsemble } from './apache.ts';

export type MemberKind = 'apache' | 'picket';

export interface MixedPlan {
  readonly apache: number;
  readonly picket: number;
  /** Number of observers of each kind; they have the highest sids of that kind. */
  readonly apacheObservers?: number;
  readonly picketObservers?: number;
  /** Extra zoo.cfg lines for the ZooKeeper servers. */
  readonly apacheConfig?: readonly string[];
  /** Extra zoo.cfg lines for the Picket servers. */
  readonly picketConfig?: readonly string[];
  /** Whether Picket's `server.N` lines include client addresses. */
  readonly clientAddresses?: boolean;
  /** The kind that starts first, and serves first if it forms a quorum. */
  readonly first: MemberKind;
}

export class MixedEnsemble implements Ensemble {
  readonly servers: readonly EnsembleServer[];
  private readonly apache: ApacheEnsemble;
  private readonly picket: PicketEnsemble;

  static async start(plan: MixedPlan): Promise<MixedEnsemble> {
    const members = await claimMembers(plan.picket, plan.apache + 1, plan.picketObservers ?? 0);
    const apache = await ApacheEnsemble.start(plan.apache, {
      observers: plan.apacheObservers ?? 0,
      foreign: members,
      config: plan.apacheConfig ?? [],
      wait: false,
    });
    let picket: PicketEnsemble | undefined;
    try {
      const sids = apache.servers.map((server) => server.sid);
      if (plan.first === 'apache') await apache.awaitServing();
      else await Promise.all(sids.map((sid) => apache.kill(sid)));
      picket = await PicketEnsemble.start(members.length, {
        members,
        foreign: apache.servers,
        config: [...STABLE_LEADER, ...(plan.picketConfig ?? [])],
        clientAddresses: plan.clientAddresses ?? false,
        hasBootstrapMarker: plan.first === 'picket',
      });
      if (plan.first === 'picket') {
        for (const sid of sids) await apache.restart(sid, false);
        await apache.awaitServing();
      }
      return new MixedEnsemble(apache, picket);
    } catch (error) {
      await Promise.all([apache.stop(), picket?.stop()]);
      throw error;
    }
  }

  private constructor(apache: ApacheEnsemble, picket: PicketEnsemble) {
    this.apache = apache;
    this.picket = picket;
    this.servers = [...apache.servers, ...picket.servers];
  }

  get connectString(): string {
    return this.servers.map((server) => `127.0.0.1:${server.clientPort}`).join(',');
  }

  kindOf(sid: number): MemberKind {
    return sid <= this.apache.servers.length ? 'apache' : 'picket';
  }

  server(sid: number): EnsembleServer {
    return this.ensembleFor(sid).server(sid);
  }

  pid(sid: number): number | undefined {
    return this.ensembleFor(sid).pid(sid);
  }

  kill(sid: number, signal?: NodeJS.Signals): Promise<void> {
    return this.ensembleFor(sid).kill(sid, signal);
  }

  restart(sid: number, wait?: boolean): Promise<void> {
    return this.ensembleFor(sid).restart(sid, wait);
  }

  mode(sid: number): Promise<string | undefined> {
    return this.ensembleFor(sid).mode(sid);
  }

  async leader(): Promise<number | undefined> {
    return (await this.apache.leader()) ?? (await this.picket.leader());
  }

  async awaitServing(sids = this.servers.map((server) => server.sid)): Promise<void> {
    for (const sid of sids) await this.ensembleFor(sid).awaitServing([sid]);
  }

  log(sid: number, lines?: number): string {
    return this.ensembleFor(sid).log(sid, lines);
  }

  async stop(): Promise<void> {
    await Promise.all([this.apache.stop(), this.picket.stop()]);
  }

  private ensembleFor(sid: number): ApacheEnsemble | PicketEnsemble {
    return this.kindOf(sid) === 'apache' ? this.apache : this.picket;
  }
}
