/** Runs `picket lab` as an unprivileged user, with only Node.js and the npm package's files. */
import assert from 'node:assert/strict';
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import path from 'node:path';
import { after, before, describe, it } from 'node:test';
import { openBoards } from '../../../node/tools/lab/boards/open-boards.ts';
import type { RunRecord } from '../../../node/tools/lab/record.ts';
import { addressOf } from '../../../node/tools/lab/run/lab-tree.ts';
import { awaitLeader, boardOf, withClient } from '../../helpers/lab/lab-boards.ts';
import { REPO_DIR } from '../../helpers/servers/picket.ts';
import { killAll, killOnExit, until, withTimeout } from '../../helpers/system/processes.ts';
import { tempDir } from '../../helpers/system/temp-dir.ts';

const NOBODY = process.getuid?.() === 0 ? { uid: 65_534, gid: 65_534 } : {};
const MINUTE_MS = 60_000;

let home = '';

class Lab {
  readonly dir = fs.mkdtempSync(path.join(home, 'user-'));
  readonly child: ChildProcessWithoutNullStreams;
  readonly exitCode: Promise<unknown>;
  stdout = '';
  stderr = '';

  constructor(args: string, scenario?: string) {
    fs.chmodSync(this.dir, 0o777);
    if (scenario !== undefined) fs.writeFileSync(path.join(this.dir, 'mine.yaml'), scenario);
    this.child = spawn(
      path.join(home, 'node'),
      [path.join(home, 'deploy/bin/picket.js'), 'lab', ...args.split(' ')],
      { cwd: this.dir, env: { PATH: '', TMPDIR: this.dir }, detached: true, ...NOBODY },
    );
    killOnExit(this.child);
    for (const name of ['stdout', 'stderr'] as const)
      this.child[name].setEncoding('utf8').on('data', (text: string) => {
        this[name] += text;
      });
    this.exitCode = withTimeout(
      MINUTE_MS,
      `lab ${args}`,
      once(this.child, 'close'),
      () => this.stderr,
    ).then(([code]) => code);
  }

  async record(exitCode: number): Promise<RunRecord & { report: string }> {
    assert.equal(await this.exitCode, exitCode, this.stderr);
    return JSON.parse(this.stdout);
  }
}

describe('picket lab', () => {
  before(() => {
    home = tempDir();
    fs.chmodSync(home, 0o755);
    const { files }: { files: string[] } = JSON.parse(
      fs.readFileSync(path.join(REPO_DIR, 'package.json'), 'utf8'),
    );
    for (const entry of ['package.json', ...files.filter((name) => /^(dist|deploy)/.test(name))]) {
      const part = entry.replace(/\/\*.*/, '');
      fs.cpSync(path.join(REPO_DIR, part), path.join(home, part), { recursive: true });
    }
    // Root's Node.js may be installed where other users cannot read it.
    fs.copyFileSync(process.execPath, path.join(home, 'node'), fs.constants.COPYFILE_FICLONE);
  });
  after(() => {
    killAll();
  });

  it('runs the introductory scenario within a minute and explains it', async () => {
    const lab = new Lab('run leader-unplugged --seed 5 --json');
    const { promises, events, command, report } = await lab.record(0);
    const notHeld = promises.filter(({ verdict }) => verdict !== 'held');
    assert.deepEqual(
      notHeld.map(({ promise, verdict }) => [promise, verdict]),
      [['acknowledged writes survive a power cut', 'not tried']],
    );
    const [affected] = events.flatMap((event) => (event.type === 'fault' ? event.boards : []));
    const states = events.flatMap((event) =>
      event.type === 'board' && event.board === affected ? [event.state] : [],
    );
    assert.match(states.join(), /leading,off,.*(following|leading)/);
    assert.match(command, /lab run leader-unplugged --seed 5$/);
    for (const text of [lab.stderr, fs.readFileSync(report, 'utf8')]) {
      assert.ok(text.includes(`Board ${affected} (the leader) is unplugged`), text);
      assert.match(text, /puts all writes in order/);
    }
  });

  it('reports the writes lost by a single board whose disk ignores flushes', async () => {
    const steps = 'make the card of board 1 forgetful, wait 500ms, unplug board 1';
    const lab = new Lab('run mine.yaml --json', `boards: 1\nsteps: [${steps}]`);
    const {
      outcome,
      promises: [loss],
    } = await lab.record(37);
    assert.deepEqual([outcome, loss?.verdict], ['broken', 'broken']);
    assert.match(
      loss?.evidence.join() ?? '',
      /acknowledged client 1's create2 .* missing on board 1/,
    );
  });

  it('prompts the operator to unplug a real board, and leaves the tree unchanged', async (t) => {
    const ensemble = await openBoards({ kind: 'processes', layout: { boards: [{}, {}, {}] } });
    t.after(() => ensemble.close());
    await ensemble.start();
    await awaitLeader(ensemble);
    const lab = new Lab(
      `run mine.yaml --json --boards real --addresses ${ensemble.all.map(addressOf).join()}`,
      'steps: [wait 200ms, unplug board 2]\n' +
        'must hold: [no acknowledged write is lost, every answer is right]',
    );
    await until('the unplug prompt', MINUTE_MS, () => /Unplug board 2/.test(lab.stderr));
    const powerCut = await ensemble.inject({ kind: 'power', sids: [2] });
    lab.child.stdin.write('\n');
    await until('the reconnect prompt', MINUTE_MS, () => /Plug .*board 2/.test(lab.stderr));
    await powerCut.undo();
    lab.child.stdin.write('\n');
    const { promises, events } = await lab.record(0);
    assert.deepEqual(
      promises.map(({ verdict }) => verdict),
      ['held', 'not tried', 'held'],
    );
    assert.ok(events.some((event) => event.type === 'fault' && event.personMs !== undefined));
    assert.deepEqual(await withClient(boardOf(ensemble, 2), (client) => client.getChildren('/')), [
      'zookeeper',
    ]);
  });

  it('reports no guarantee as held if the scenario cannot run', async () => {
    const lab = new Lab('run upgrade --json');
    const { promises, summary } = await lab.record(38);
    assert.deepEqual(new Set(promises.map(({ verdict }) => verdict)), new Set(['not tried']));
    assert.match(summary, /--other/);
    assert.equal(lab.stderr.match(/stopped before this check/g)?.length, 1);
    assert.doesNotMatch(lab.stderr, /\b0 boards/);
  });

  it('runs all scenarios with --all, where "not tried" is not a failure', async (t) => {
    // Keep two scenarios that start no server in this copy of the package, and one to be skipped.
    const list = path.join(home, 'deploy/lab');
    t.after(() => fs.cpSync(path.join(REPO_DIR, 'deploy/lab'), list, { recursive: true }));
    for (const file of fs.readdirSync(list))
      if (!['generals.yaml', 'pull-any-plug.yaml', 'upgrade.yaml'].includes(file))
        fs.rmSync(path.join(list, file));
    const lab = new Lab('run --all --seed 5 --json');
    assert.equal(await lab.exitCode, 0, lab.stderr);
    assert.deepEqual(
      lab.stdout
        .trim()
        .split('\n')
        .map((line) => path.basename(JSON.parse(line).report)),
      ['lab-generals-5.html', 'lab-upgrade-5.html'],
    );
    assert.match(lab.stderr, /generals +as expected .*\n +upgrade +not tried /);
  });

  it('repairs a slow card while its server is starting', async () => {
    const lab = new Lab(
      'run mine.yaml --json --patience 20s',
      'boards: 1\nsteps: [slow the card of board 1 by 10s, kill board 1 for 1ms, wait 2s]\n' +
        'must hold: the boards recover',
    );
    assert.equal((await lab.record(0)).promises[0]?.verdict, 'held');
  });

  it('explains why a new ensemble with a missing board does not start', async () => {
    const lab = new Lab(
      'run mine.yaml --json --patience 1s',
      'boards: 2\nfrom the start: unplug board 2\nsteps: wait 1s',
    );
    assert.match((await lab.record(38)).summary, /only when all its boards .* "from the start"/);
    assert.equal(lab.stderr.match(/stopped before this check/g)?.length, 1);
  });

  it('reports a restart only when the last fault on the server is repaired', async () => {
    const lab = new Lab(
      'run mine.yaml --json',
      'boards: 1\nsteps: [stop board 1, kill board 1 for 1ms]\nmust hold: the boards recover',
    );
    const { events } = await lab.record(0);
    assert.deepEqual(
      events.flatMap((event) => (event.type === 'repair' ? event.text : [])),
      [
        'One fault on board 1 is repaired, but another is still active',
        'The server on board 1 is started again',
      ],
    );
  });

  it('explains why a fault lasts longer than the scenario says', async () => {
    const lab = new Lab(
      'run mine.yaml --json',
      'boards: 1\nsteps: kill board 1 for 1ms\nmust hold: another board takes the lead',
    );
    await until('the note about the extended fault', MINUTE_MS, () =>
      /lasts .* longer \(--patience\)/.test(lab.stderr),
    );
    lab.child.kill('SIGINT');
    await lab.record(130);
  });

  it('stops on Ctrl-C and prints the partial record', async () => {
    const lab = new Lab('run mine.yaml --json', 'boards: 1\nsteps: freeze board 1 for 10m');
    await until('the fault', MINUTE_MS, () => lab.stderr.includes('is frozen'));
    lab.child.kill('SIGINT');
    const { outcome, report } = await lab.record(130);
    assert.equal(outcome, 'aborted');
    assert.match(fs.readFileSync(report, 'utf8'), /is frozen/);
  });

  it('rejects invalid arguments and files before running anything', async () => {
    const refusals = {
      'run --all --boards real --inventory none.json': /--all is not allowed on real boards/,
      'run split-brain --inventory none.json': /add --boards real/,
      'run pull-any-plug --allow-data': /--allow-data is only for real boards/,
      'run split-brain --boards real --addresses 127.0.0.1:1 --allow-data':
        /only for pull-any-plug/,
      'run generals upgrade --other .': /^picket lab: --other .* has no dist/,
      'run splitbrain': /did you mean "split-brain"/,
      'run split-brain mine.yaml': /^picket lab: mine.yaml:2: there is no board 7/,
      'run split-brain --reports mine.yaml/x': /another directory with --reports/,
    };
    for (const [args, message] of Object.entries(refusals)) {
      const lab = new Lab(args, 'steps:\n  - kill board 7');
      assert.deepEqual([await lab.exitCode, lab.stdout], [2, ''], args);
      assert.match(lab.stderr, message);
    }
  });
});
