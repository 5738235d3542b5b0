/**
 * Opens a server's store, after a repair if the data is damaged (docs/operate/recovery.md).
 *
 * A damaged server runs with an empty history and without a store. Its core only probes, so it
 * promises and acknowledges nothing. Once a leader agrees, the disk is made to match that empty
 * history, and the server joins like one with a new disk (core/zab/amnesia.ts).
 */

import type { RepairResponse } from '../../../common/jute/ensemble-report.ts';
import type { DataStatus } from '../../../core/boards/self-care.ts';
import { invariant } from '../../../core/invariant.ts';
import { errorCode } from '../../../core/system-error.ts';
import type { Input } from '../../../core/zab/inputs.ts';
import type { Output } from '../../../core/zab/outputs.ts';
import type { ZabPeer } from '../../../core/zab/peer.ts';
import { describeRepairCount } from '../../../storage/log/damaged-files.ts';
import {
  explainDiskError,
  JournalMissingError,
  StorageError,
} from '../../../storage/log/errors.ts';
import { peekJournalId } from '../../../storage/replica/ensemble-file.ts';
import {
  isDamage,
  refuseRepair,
  salvageServers,
} from '../../../storage/replica/repair/damage-survey.ts';
import { hasRepairRecord } from '../../../storage/replica/repair/repair-record.ts';
import { beginRepair, finishRepair } from '../../../storage/replica/repair/repair-steps.ts';
import type { Store } from '../../../storage/replica/store.ts';
import type { EnsembleProbe } from '../../net/peer/ensemble-probe.ts';
import type { PeerRuntimeOptions } from '../peer-options.ts';
import { type LoadedData, type OpenedData, readDamagedData } from '../peer-parts.ts';
import { LeaderSearch, NO_LEADER } from './leader-search.ts';

export interface RepairParts {
  readonly zab: ZabPeer;
  readonly probe: EnsembleProbe;
  readonly isSuperseded: () => boolean;
  readonly step: (input: Input) => void;
  /** The store is open. `held` are the core's outputs that were waiting for it. */
  readonly onOpened: (held: readonly Output[]) => void;
}

const DAMAGED = 'its journal or snapshots are damaged';

export class StartupRepair {
  /** Null while the server waits for a leader. */
  store: Store | null = null;
  /** From finding the damage until the vote is regained. */
  isActive = true;
  private readonly options: PeerRuntimeOptions;
  private readonly open: () => OpenedData;
  private readonly onFailed: (error: Error) => void;
  private readonly held = new Map<Output['type'], Output>();
  private search: LeaderSearch | null = null;
  private repairs = 0;

  constructor(
    options: PeerRuntimeOptions,
    open: () => OpenedData,
    onFailed: (error: Error) => void,
  ) {
    this.options = options;
    this.open = open;
    this.onFailed = onFailed;
  }

  /** Recovers from disk synchronously. Throws recovery errors, except for repairable damage. */
  load(): LoadedData {
    const { config, disk, log } = this.options;
    try {
      const opened = this.open();
      this.store = opened.store;
      this.isActive = hasRepairRecord(disk, config);
      if (this.isActive && opened.history.hasVote) this.finish();
      if (this.isActive) log.warn('continuing an interrupted repair');
      return opened;
    } catch (error) {
      if (!isDamage(error)) throw error;
      const refusal = refuseRepair(disk, config, error);
      if (refusal !== null) throw refusal;
      const data = readDamagedData(this.options);
      if (data === null) throw error;
      log.error('the journal or the snapshots are damaged; looking for a leader to repair them', {
        event: 'damaged',
        error: error.problem,
      });
      return data;
    }
  }

  get waitReason(): string | null {
    return this.store === null ? `${DAMAGED}: ${this.search?.reason ?? NO_LEADER}` : null;
  }

  /** Combines this repair with what the scrubber reports. */
  status(
    scrubbed: DataStatus = { state: 'intact', reason: '', repairs: 0, scrubs: 0 },
  ): DataStatus {
    const status = { ...scrubbed, repairs: scrubbed.repairs + this.repairs };
    if (this.store === null) return { ...status, state: 'waiting', reason: DAMAGED };
    const reason = 'its data was damaged, and it has not regained its vote yet';
    return this.isActive ? { ...status, state: 'repairing', reason } : status;
  }

  /** Call this instead of joining the election while there is no store. */
  findLeader(parts: RepairParts): void {
    const { config, disk, clock } = this.options;
    const { zab, probe, step } = parts;
    step({ type: 'probe' });
    this.search = new LeaderSearch({
      config,
      timers: clock,
      zab,
      probe,
      salvaged: config.reconfigEnabled ? salvageServers(disk, config) : [],
      onMembers: (text) => {
        if (zab.configurations?.adopt(text)) step({ type: 'probe' });
      },
      onGranted: (response) => {
        if (!parts.isSuperseded()) this.replaceData(parts, response);
      },
    });
    this.search.start();
  }

  /** A probing core writes only the members that it learns, so the last write of a type suffices. */
  hold(output: Extract<Output, { readonly type: 'append' | 'storeVoters' }>): void {
    const isMembers =
      output.type !== 'append' || output.records.every((it) => it.type === 'members');
    invariant(isMembers, 'a server without a store logs no history');
    this.held.set(output.type, output);
  }

  /** Call when the vote is durable. */
  onVoteRegained(): void {
    this.write(() => this.finish());
  }

  stop(): void {
    this.search?.stop();
  }

  private replaceData({ zab, onOpened }: RepairParts, response: RepairResponse): void {
    const { config, disk, log } = this.options;
    const { ensembleId: ensemble, configurations } = zab;
    const { leader, voters } = response;
    this.stop();
    this.write(() => {
      const journalId = peekJournalId(disk, config);
      if (journalId === null) throw new JournalMissingError(config.dataLogDir, config.dataDir);
      invariant(ensemble !== null, 'only a server with an ensemble id is repaired');
      const members = configurations?.isReconfigured ? configurations.committed.text : null;
      beginRepair(disk, config, { ensemble, journalId, voters, members });
      this.store = this.open().store;
    });
    if (this.store === null) return;
    log.warn(`set the damaged files aside; copying the data from leader ${leader}`);
    onOpened([...this.held.values()]);
  }

  private finish(): void {
    const { config, disk, log } = this.options;
    finishRepair(disk, config);
    this.isActive = false;
    this.repairs += 1;
    const count = describeRepairCount(disk, config);
    log.warn(`repaired the data with a copy from the leader (${count})`, { event: 'repaired' });
  }

  private write(action: () => void): void {
    try {
      action();
    } catch (error) {
      if (!(error instanceof StorageError) && errorCode(error) === '') throw error;
      this.onFailed(explainDiskError(error, this.options.config.dataDir));
    }
  }
}
