/**
 * Tests manual switching of real boards. Processes emulate the boards; the test is the operator.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { after, before, describe, it } from 'node:test';
import { formatHostPort } from '../../node/client/connect-string.ts';
import { shellQuote } from '../../node/formats/shell-quote.ts';
import { REGISTRY_SERVICE } from '../../node/isos/paths.ts';
import type {
  Boards,
  Injected,
  Layout,
  OperatorPrompt,
  RealOptions,
} from '../../node/lab/boards/boards.ts';
import { isInstalled } from '../../node/lab/boards/commands.ts';
import { openBoards } from '../../node/lab/boards/open-boards.ts';
import { Guarantee } from '../../node/lab/guarantees/catalog.ts';
import { LAB_ZNODE } from '../../node/lab/run/lab-tree.ts';
import { runScenario } from '../../node/lab/run/run-scenario.ts';
import { parseScenario } from '../../node/lab/scenario/read-scenario.ts';
import { boardsContract } from '../contract/boards-contract.ts';
import {
  boardOf,
  leaderAmong,
  sendFourLetterWord,
  WAIT_MS,
  withClient,
} from '../helpers/lab/lab-boards.ts';
import { Program, until } from '../helpers/system/processes.ts';
import { Scratch } from '../lab/killed/scratch.ts';

describe('real boards, by hand', () => {
  const layout = { boards: [{}, {}, {}] };
  const scratch = new Scratch();
  let ensemble: Boards;
  let boards: Boards;
  let pulled: Injected | undefined;

  const obey = async (request: string): Promise<void> => {
    const [, verb, sid] = /(Unplug|Pull the network cable of) board (\d)/.exec(request) ?? [];
    await pulled?.undo();
    if (sid === undefined) return;
    pulled = await ensemble.inject({
      kind: verb === 'Unplug' ? 'power' : 'cable',
      sids: [Number(sid)],
    });
  };
  let operator: OperatorPrompt = obey;
  const addressesOf = (...sids: number[]): string =>
    sids.map((sid) => formatHostPort(boardOf(ensemble, sid).client)).join();
  const open = (from: RealOptions['from'], wanted: Layout = layout): Promise<Boards> => {
    const ask: OperatorPrompt = (request, signal) => operator(request, signal);
    return openBoards({
      kind: 'real',
      layout: wanted,
      real: { from, switching: { ask }, labZnode: '/own' },
    });
  };
  const refused = (from: RealOptions['from'], why: RegExp): Promise<void> => {
    return assert.rejects(
      open(from).then((opened) => opened.close()),
      why,
    );
  };

  function inventory(ofFirst: object = {}): { inventory: string } {
    const hosts = ensemble.all.map(({ sid, client }) => {
      const place = { ansible_host: client.host, picket_settings: { clientPort: client.port } };
      return [
        `pi${sid}`,
        { ...place, picket_id: sid, picket_supply: 'left', ...(sid === 1 && ofFirst) },
      ];
    });
    const hostvars = { ...Object.fromEntries(hosts), old: { picket_role: 'gone' } };
    const groups = {
      picket: { hosts: ['pi3', 'old'], children: ['a'] },
      a: { hosts: ['pi1', 'pi2'] },
    };
    const file = path.join(scratch.dir, 'boards.json');
    // UTF-16 with a BOM, as written by PowerShell's > operator.
    fs.writeFileSync(
      file,
      `\ufeff${JSON.stringify({ _meta: { hostvars }, ...groups })}`,
      'utf16le',
    );
    return { inventory: file };
  }

  before(async () => {
    ensemble = await openBoards({ kind: 'processes', layout });
    await ensemble.start();
    await leaderAmong(ensemble);
    boards = await open({ addresses: addressesOf(3, 1, 2) });
  });
  after(async () => {
    await Promise.all([boards?.close(), ensemble.close()]);
    scratch.remove();
  });

  it('reads names and power supplies from an inventory', async () => {
    const listed = await open(inventory());
    await listed.close();
    assert.deepEqual(
      listed.all.map(({ sid, name, domains }) => [sid, name, domains]),
      [1, 2, 3].map((sid) => [sid, `pi${sid}`, { power: 'left' }]),
    );
  });

  it("does not apply a scenario's power supplies to a different number of boards", async () => {
    const five = { boards: [...'abbcc'].map((power) => ({ domains: { power } })) };
    const addresses = addressesOf(1, 2, 3);
    await assert.rejects(
      open({ addresses }, five).then((opened) => opened.close()),
      /are for 5 boards, but you have 3/,
    );
    await (await open(inventory(), five)).close();
    await (await open({ addresses }, { boards: five.boards.slice(0, 3) })).close();
  });

  it('rejects a board list that does not match the ensemble', async () => {
    await refused({ addresses: addressesOf(1, 2) }, /servers 1, 2, 3, but you listed 1, 2:/);
    await refused({ addresses: addressesOf(1, 1, 2) }, /both server 1/);
    await refused(inventory({ picket_id: 4 }), /pi1 is server 1, not 4/);
    await refused(inventory({ picket_id: '{{ n }}' }), /picket_id of pi1 is a template/);
    await refused({ inventory: import.meta.filename }, /not a JSON inventory.*ansible-inventory/);
  });

  it('rejects a tree with application data', async () => {
    await withClient(boardOf(ensemble, 1), async (client) => {
      let own = '';
      for (const name of REGISTRY_SERVICE.split('/').slice(1))
        own = await client.create(`${own}/${name}`, '');
      for (const znode of ['/own', `${own}/server1`, `${own}/mine`, '/ISoS/Mine', '/patroni'])
        await client.create(znode, '', { flags: 1 });
      await refused(inventory(), /application data \(\S+0\/mine, \/ISoS\/Mine, \/patroni\)/);
    });
  });

  boardsContract(() => boards);

  it('detects the wrong board, and timestamps a fault by probing instead of by Enter', async () => {
    const requests: string[] = [];
    let [wrongMs, enterMs] = [0, 0];
    operator = async (request) => {
      const isFirst = requests.push(request) === 1;
      await obey(isFirst ? request.replace('board 3', 'board 2') : request);
      if (isFirst) wrongMs = performance.now();
      // The operator checks the board before pressing Enter, which takes half a second.
      await sendFourLetterWord(ensemble, 3);
      enterMs = performance.now();
    };
    const { atMs, undo } = await boards.inject({ kind: 'cable', sids: [3] });
    assert.match(
      requests[1] ?? '',
      /still reach board 3.*the wrong board\. Reconnect .* board 2 \S+ now/,
    );
    assert.match(requests[2] ?? '', /^Pull the network cable of board 3/);
    assert.ok(wrongMs < atMs && atMs < enterMs);
    await undo();
  });

  it('aborts if a board is restored before the prompt', async () => {
    operator = obey;
    const { undo } = await boards.inject({ kind: 'cable', sids: [3] });
    await pulled?.undo();
    await assert.rejects(undo(), /board 3 .* came back online too early/);
  });

  it('aborts if a second board goes offline too', async () => {
    operator = async () => {
      pulled = await ensemble.inject({ kind: 'cable', sids: [2, 3] });
    };
    await assert.rejects(boards.inject({ kind: 'cable', sids: [3] }), /from board 2 .* either/);
    await pulled?.undo();
  });

  it('counts writes only after the last plug is pulled, and timestamps each plug', async () => {
    await leaderAmong(ensemble);
    const plugs: Injected[] = [];
    let answered = (): number => 0;
    const ask: OperatorPrompt = async (request) => {
      for (const plug of plugs.splice(0)) await plug.undo();
      if (!request.startsWith('Unplug')) return;
      plugs.push(await ensemble.inject({ kind: 'power', sids: [1] }));
      const before = answered();
      await until('the other two boards to serve', WAIT_MS, () => answered() > before + 200);
      plugs.push(await ensemble.inject({ kind: 'power', sids: [2] }));
    };
    const text = `steps: unplug boards 1 and 2 for 100ms\nmust break: ${Guarantee.writesContinue}`;
    const from = { addresses: addressesOf(1, 2, 3) };
    const { promises, events } = await runScenario({
      ...{ version: '', seed: 1, command: '', waitTimeoutMs: WAIT_MS },
      scenario: parseScenario('f', text),
      boards: { kind: 'real', real: { from, switching: { ask }, labZnode: LAB_ZNODE } },
      signal: new AbortController().signal,
      listener: {
        began: (_, now) => {
          answered = () => now().clients.reduce((sum, it) => sum + it.answered, 0);
        },
        ...{ happened: () => undefined, asks: () => undefined, ended: () => undefined },
      },
    });
    assert.equal(promises.find((it) => it.promise === Guarantee.writesContinue)?.verdict, 'broken');
    const offMs = events.flatMap((it) =>
      it.type === 'board' && it.state === 'off' ? it.atMs : [],
    );
    assert.equal(new Set(offMs).size, 2);
  });

  const skip = !isInstalled('script') && 'needs script, for a terminal';
  it('prompts on a terminal, and lists what to restore after Ctrl-C', { skip }, async (t) => {
    await leaderAmong(ensemble);
    const steps = ['pull the cable of board 3 for 100ms', 'pull the cable of board 2 for 1m'];
    const command = scratch.command(steps, [
      '--boards',
      'real',
      '--addresses',
      addressesOf(1, 2, 3),
    ]);
    const line = `exec ${[process.execPath, ...command].map(shellQuote).join(' ')}`;
    const lab = new Program('script', ['-qec', line, '/dev/null'], { env: scratch.env });
    t.after(() => lab.stop());
    for (const request of [
      /Pull the network cable of board 3/,
      /Reconnect the network cable of board 3/,
    ]) {
      await obey((await lab.waitFor(request))[0]);
      lab.write('\n');
    }
    await lab.waitFor(/Pull the network cable of board 2/);
    await obey('Pull the network cable of board 1');
    lab.write('\n');
    await lab.waitFor(/the wrong board/);
    lab.write('\x03');
    await lab.waitFor(/picket lab: Reconnect the network cable of board 1 .*, if you have not/);
    await lab.waitFor(/picket lab: Reconnect the network cable of board 2 .*, if you have not/);
    assert.equal((await lab.ended).code, 130);
    await scratch.becomesClean();
  });
});
