/** A user's installation: boards, an inventory, packages, and methods to run playbooks. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import type { ZooKeeperClientOptions } from '../../node/client/session/client-options.ts';
import { ZooKeeperClient } from '../../node/client/session/zookeeper-client.ts';
import { packageVersion } from '../../node/tools/management/package-files.ts';
import { fourLetter, parseSrvr, type ServerReport } from '../helpers/admin/four-letter.ts';
import { buildReleased, type Release } from '../helpers/apache/released.ts';
import { assertSameTrees, type ClientTree, readTree } from '../helpers/clients/client-tree.ts';
import { until } from '../helpers/system/processes.ts';
import type { Board } from './rig/board.ts';
import { copyPackage } from './rig/cached-package.ts';
import type { Play, PlayResult } from './rig/play.ts';
import { Rig, type RigOptions } from './rig/rig.ts';

export const WAIT_MS = 120_000;
/** A pre-release of this version, because the playbooks refuse much lower ones. */
export const LOWER_VERSION = `${packageVersion()}~rc1`;
/** Matches the task in which a playbook takes down a board. */
const TAKE_DOWN_TASK = /^TASK .* : (?:Stop, .* of|Reboot|Switch back to ZooKeeper on) board(\d)\]/;

export class Site {
  readonly rig: Rig;
  readonly inventory: string;
  /** The boards that the last playbook took down, in order. */
  takenDown: Board[] = [];
  /** If set, `withClient` and the load connect to the TLS port. */
  clientTls: ZooKeeperClientOptions['tls'];
  /** If set, `withClient` logs in. */
  clientLogin: ZooKeeperClientOptions['sasl'];

  private constructor(rig: Rig) {
    this.rig = rig;
    this.inventory = path.join(rig.dir, 'inventory.ini');
  }

  /** Lists all boards in the inventory, and builds a package of `version` or of this checkout. */
  static async start(options: RigOptions, version?: string): Promise<Site> {
    const site = new Site(await Rig.start(options));
    site.writeInventory(site.rig.boards.map(({ number }) => number));
    await site.addPackage(version);
    return site;
  }

  async addPackage(version?: string): Promise<void> {
    await copyPackage(path.join(this.rig.dir, 'packages'), version);
  }

  /** Installs the site's only package, as a user does without the playbooks. */
  async installPackage(board: Board): Promise<void> {
    const dir = path.join(this.rig.dir, 'packages');
    await board.put(path.join(dir, ...fs.readdirSync(dir)), '/home/pi/picket.deb');
    await board.shAsUser('sudo dpkg -i picket.deb');
  }

  async addReleasePackage(release: Release): Promise<void> {
    const file = path.join(buildReleased(release).directory, 'dist/deploy/debian/make-package.js');
    const { makePackage }: typeof import('../../deploy/debian/make-package.ts') = await import(
      pathToFileURL(file).href
    );
    const out = path.join(this.rig.dir, 'packages');
    const arch = process.arch === 'arm64' ? 'arm64' : 'amd64';
    await makePackage({ out, version: release.version, arch, isQuick: true });
  }

  /** Writes the inventory. `hostVariables` holds additional variables per board. */
  writeInventory(
    numbers: readonly number[],
    hostVariables: Readonly<Record<number, string>> = {},
    extraLines = '',
  ): void {
    const lines = numbers.map((number) => {
      const { name, address } = this.rig.board(number);
      const domainVariables = `picket_rack=r${number} picket_supply=s${number}`;
      const variables = `${domainVariables} ${hostVariables[number] ?? ''}`;
      return `${name} ansible_host=${address} picket_id=${number} ${variables}`;
    });
    const variables = ['[all:vars]', 'picket_name=kitchen', 'picket_timeout=90', extraLines];
    fs.writeFileSync(this.inventory, ['[picket]', ...lines, ...variables].join('\n'));
  }

  startPlay(
    playbook: string,
    args: readonly string[] = [],
    onOutput?: (line: string) => void,
  ): Play {
    this.takenDown = [];
    const onLine = (line: string): void => {
      const match = TAKE_DOWN_TASK.exec(line);
      if (match !== null) this.takenDown.push(this.rig.board(Number(match[1])));
      onOutput?.(line);
    };
    return this.rig.play(`picket.cluster.${playbook}`, { inventory: this.inventory, args, onLine });
  }

  async play(playbook: string, ...args: string[]): Promise<PlayResult> {
    const result = await this.startPlay(playbook, args).done;
    assert.equal(result.code, 0, result.output);
    return result;
  }

  /** Resolves to the output of a playbook that must fail without taking down a board. */
  async assertRefused(message: RegExp, playbook: string, ...args: string[]): Promise<string> {
    const { code, output } = await this.startPlay(playbook, args).done;
    assert.ok(code !== 0 && message.test(output), `${message} in ${output}`);
    assert.deepEqual(this.takenDown, []);
    return output;
  }

  /** Kills a playbook as soon as a task that matches `isTarget` completes on one board. */
  async interrupt(playbook: string, isTarget: (task: string) => boolean): Promise<PlayResult> {
    let isReached = false;
    const play = this.startPlay(playbook, [], (line) => {
      if (line.startsWith('TASK')) isReached ||= isTarget(line);
      else if (isReached && /^(?:ok|changed|skipping|included):/.test(line)) play.kill();
    });
    return await play.done;
  }

  /** Cuts the power of all boards simultaneously, then restores it. */
  async cycleAllPower(): Promise<void> {
    await Promise.all(this.rig.boards.map((board) => board.cutPower()));
    await Promise.all(this.rig.boards.map((board) => board.powerOn()));
  }

  async report({ address }: Board): Promise<ServerReport | undefined> {
    return parseSrvr(await fourLetter(2181, 'srvr', 3000, address));
  }

  /** Resolves when all of `boards` are serving. */
  reports(boards = this.rig.boards): Promise<ServerReport[]> {
    return Promise.all(
      boards.map((board) => until(`${board.name} to serve`, WAIT_MS, () => this.report(board))),
    );
  }

  leader(boards = this.rig.boards): Promise<Board> {
    return until('a leader', WAIT_MS, async () => {
      return boards[(await this.reports(boards)).findIndex(({ mode }) => mode === 'leader')];
    });
  }

  clientAddress(board: Board | undefined): string {
    return `${board?.address}:${this.clientTls === undefined ? 2181 : 2281}`;
  }

  async withClient<T>(board: Board, use: (client: ZooKeeperClient) => Promise<T>): Promise<T> {
    const client = new ZooKeeperClient({
      connectString: this.clientAddress(board),
      tls: this.clientTls,
      sasl: this.clientLogin,
    });
    try {
      await client.connect();
      return await use(client);
    } finally {
      await client.close();
    }
  }

  /** Asserts that all of `boards` have the same tree and digest. */
  async tree(boards = this.rig.boards): Promise<ClientTree> {
    const trees = await Promise.all(boards.map((board) => this.withClient(board, readTree)));
    return assertSameTrees(
      trees,
      boards.map(({ number }) => number),
    );
  }

  /** Asserts that the zoo.cfg of every board has this stage of cluster TLS. */
  async assertStage(stage: string, boards = this.rig.boards): Promise<void> {
    const lines = await this.runOnAll(
      'sed -n s/^picket.cluster.tls=//p /etc/picket/zoo.cfg',
      boards,
    );
    assert.deepEqual(new Set(lines.map((line) => line.trim() || 'off')), new Set([stage]));
  }

  runOnAll(script: string, boards = this.rig.boards): Promise<string[]> {
    return Promise.all(boards.map((board) => board.sh(script)));
  }
}
