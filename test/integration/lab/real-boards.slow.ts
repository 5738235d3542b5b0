/**
 * Tests manual switching of real boards. Processes emulate the boards; the test is the operator.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { after, before, describe, it } from 'node:test';
import { formatHostPort } from '../../../node/client/session/connect-string.ts';
import { shellQuote } from '../../../node/common/formats/shell-quote.ts';
import { REGISTRY_SERVICE } from '../../../node/server/isos/paths.ts';
import type {
  Boards,
  InjectionHandle,
  Layout,
  OperatorPrompt,
  RealOptions,
} from '../../../node/tools/lab/boards/boards.ts';
import { isInstalled } from '../../../node/tools/lab/boards/commands.ts';
import { openBoards } from '../../../node/tools/lab/boards/open-boards.ts';
import { Guarantee } from '../../../node/tools/lab/guarantees/catalog.ts';
import { LAB_ZNODE } from '../../../node/tools/lab/run/lab-tree.ts';
import { runScenario } from '../../../node/tools/lab/run/run-scenario.ts';
import { parseScenario } from '../../../node/tools/lab/scenario/read-scenario.ts';
import { boardsContract } from '../../contract/boards-contract.ts';
import {
  awaitLeader,
  boardOf,
  sendFourLetterWord,
  WAIT_MS,
  withClient,
} from '../../helpers/lab/lab-boards.ts';
import { Program, until } from '../../helpers/system/processes.ts';
import { Scratch } from './killed/scratch.ts';

describe('real boards, by hand', () => {
  const layout = { boards: [{}, {}, {}] };
  const scratch = new Scratch();
  let ensemble: Boards;
  let boards: Boards;
  let activeFault: InjectionHandle | undefined;

  const followPrompt = async (prompt: string): Promise<void> => {
    const [, verb, sid] = /(Unplug|Pull the network cable of) board (\d)/.exec(prompt) ?? [];
    await activeFault?.undo();
    if (sid === undefined) return;
    activeFault = await ensemble.inject({
      kind: verb === 'Unplug' ? 'power' : 'cable',
      sids: [Number(sid)],
    });
  };
  let operator: OperatorPrompt = followPrompt;
  const addressesOf = (...sids: number[]): string =>
    sids.map((sid) => formatHostPort(boardOf(ensemble, sid).client)).join();
  const open = (from: RealOptions['from'], requestedLayout: Layout = layout): Promise<Boards> => {
    const ask: OperatorPrompt = (prompt, signal) => operator(prompt, signal);
    return openBoards({
      kind: 'real',
      layout: requestedLayout,
      real: { from, switching: { ask }, labZnode: '/own' },
    });
  };
  const assertRefused = (from: RealOptions['from'], expectedError: RegExp): Promise<void> => {
    return assert.rejects(
      open(from).then((opened) => opened.close()),
      expectedError,
    );
  };

  function writeInventory(firstHostOverrides: object = {}): { inventory: string } {
    const hosts = ensemble.all.map(({ sid, client }) => {
      const place = { ansible_host: client.host, picket_settings: { clientPort: client.port } };
      return [
        `pi${sid}`,
        { ...place, picket_id: sid, picket_supply: 'left', ...(sid === 1 && firstHostOverrides) },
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
    await awaitLeader(ensemble);
    boards = await open({ addresses: addressesOf(3, 1, 2) });
  });
  after(async () => {
    await Promise.all([boards?.close(), ensemble.close()]);
    scratch.remove();
  });

  it('reads names and power supplies from an inventory', async () => {
    const listed = await open(writeInventory());
    await listed.close();
    assert.deepEqual(
      listed.all.map(({ sid, name, domains }) => [sid, name, domains]),
      [1, 2, 3].map((sid) => [sid, `pi${sid}`, { power: 'left' }]),
    );
  });

  it("does not apply a scenario's power supplies to a different number of boards", async () => {
    const fiveBoardLayout = { boards: [...'abbcc'].map((power) => ({ domains: { power } })) };
    const addresses = addressesOf(1, 2, 3);
    await assert.rejects(
      open({ addresses }, fiveBoardLayout).then((opened) => opened.close()),
      /are for 5 boards, but you have 3/,
    );
    await (await open(writeInventory(), fiveBoardLayout)).close();
    await (await open({ addresses }, { boards: fiveBoardLayout.boards.slice(0, 3) })).close();
  });

  it('rejects a board list that does not match the ensemble', async () => {
    await assertRefused({ addresses: addressesOf(1, 2) }, /servers 1, 2, 3, but you listed 1, 2:/);
    await assertRefused({ addresses: addressesOf(1, 1, 2) }, /both server 1/);
    await assertRefused(writeInventory({ picket_id: 4 }), /pi1 is server 1, not 4/);
    await assertRefused(writeInventory({ picket_id: '{{ n }}' }), /picket_id of pi1 is a template/);
    await assertRefused(
      { inventory: import.meta.filename },
      /not a JSON inventory.*ansible-inventory/,
    );
  });

  it('rejects a tree with application data', async () => {
    await withClient(boardOf(ensemble, 1), async (client) => {
      let registryPath = '';
      for (const name of REGISTRY_SERVICE.split('/').slice(1))
        registryPath = await client.create(`${registryPath}/${name}`, '');
      for (const znode of [
        '/own',
        `${registryPath}/server1`,
        `${registryPath}/mine`,
        '/ISoS/Mine',
        '/patroni',
      ])
        await client.create(znode, '', { flags: 1 });
      await assertRefused(
        writeInventory(),
        /application data \(\S+0\/mine, \/ISoS\/Mine, \/patroni\)/,
      );
    });
  });

  it('does not mistake the expiring znodes of a killed lab for a running one', async () => {
    await withClient(boardOf(ensemble, 1), async (client) => {
      await client.create('/own', '');
      const paths = await Promise.all(
        Array.from({ length: 1000 }, (_, n) => client.create(`/own/${n}`, '')),
      );
      const deleteAll = async (): Promise<void> => {
        for (const znode of [...paths, '/own']) await client.delete(znode);
      };
      await Promise.all([deleteAll(), open(writeInventory()).then((it) => it.close())]);
    });
  });

  boardsContract(() => boards);

  it('detects a wrong board, and timestamps a fault by probing, not by the Enter key', async () => {
    const prompts: string[] = [];
    let [wrongMs, enterMs] = [0, 0];
    operator = async (prompt) => {
      const isFirst = prompts.push(prompt) === 1;
      await followPrompt(isFirst ? prompt.replace('board 3', 'board 2') : prompt);
      if (isFirst) wrongMs = performance.now();
      // The operator checks the board before pressing Enter, which takes half a second.
      await sendFourLetterWord(ensemble, 3);
      enterMs = performance.now();
    };
    const { atMs, undo } = await boards.inject({ kind: 'cable', sids: [3] });
    assert.match(
      prompts[1] ?? '',
      /still reach board 3.*the wrong board\. Reconnect .* board 2 \S+ now/,
    );
    assert.match(prompts[2] ?? '', /^Pull the network cable of board 3/);
    assert.ok(wrongMs < atMs && atMs < enterMs);
    await undo();
  });

  it('aborts if a board is restored before the prompt', async () => {
    operator = followPrompt;
    const { undo } = await boards.inject({ kind: 'cable', sids: [3] });
    await activeFault?.undo();
    await assert.rejects(undo(), /board 3 .* came back online too early/);
  });

  it('aborts if a second board goes offline too', async () => {
    operator = async () => {
      activeFault = await ensemble.inject({ kind: 'cable', sids: [2, 3] });
    };
    await assert.rejects(boards.inject({ kind: 'cable', sids: [3] }), /from board 2 .* either/);
    await activeFault?.undo();
  });

  it('counts writes only after the last plug is pulled, and timestamps each plug', async () => {
    await awaitLeader(ensemble);
    const plugs: InjectionHandle[] = [];
    let countResponses = (): number => 0;
    const ask: OperatorPrompt = async (prompt) => {
      for (const plug of plugs.splice(0)) await plug.undo();
      if (!prompt.startsWith('Unplug')) return;
      plugs.push(await ensemble.inject({ kind: 'power', sids: [1] }));
      const before = countResponses();
      await until('the other two boards to serve', WAIT_MS, () => countResponses() > before + 200);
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
        onStart: (_, now) => {
          countResponses = () => now().clients.reduce((sum, it) => sum + it.answered, 0);
        },
        ...{ onEvent: () => undefined, onPrompt: () => undefined, onEnd: () => undefined },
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
    await awaitLeader(ensemble);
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
    for (const prompt of [
      /Pull the network cable of board 3/,
      /Reconnect the network cable of board 3/,
    ]) {
      await followPrompt((await lab.waitFor(prompt))[0]);
      lab.write('\n');
    }
    await lab.waitFor(/Pull the network cable of board 2/);
    await followPrompt('Pull the network cable of board 1');
    lab.write('\n');
    await lab.waitFor(/the wrong board/);
    lab.write('\x03');
    await lab.waitFor(/picket lab: Reconnect the network cable of board 1 .*, if you have not/);
    await lab.waitFor(/picket lab: Reconnect the network cable of board 2 .*, if you have not/);
    assert.equal((await lab.exited).code, 130);
    await scratch.awaitClean();
  });
});
