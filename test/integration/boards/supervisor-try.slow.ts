/** The bench test for a newly built supervisor: hw/try.js on a serial port. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, describe, it } from 'node:test';
import { encodeFrame } from '../../../firmware-host/serial/frames.ts';
import { FakeSupervisor } from '../../helpers/boards/fake-supervisor.ts';
import { NO_SOCAT, SerialCable } from '../../helpers/boards/serial-cable.ts';
import { SupervisorBoard } from '../../helpers/boards/supervisor-board.ts';
import { supervisorSkipReason } from '../../helpers/boards/supervisor-programs.ts';
import { REPO_DIR } from '../../helpers/servers/picket.ts';
import { Program, until } from '../../helpers/system/processes.ts';
import { tempDir } from '../../helpers/system/temp-dir.ts';

const TRY_SCRIPT = path.join(REPO_DIR, 'hw/try.js');
const startTryScript = (...args: readonly string[]) =>
  new Program(process.execPath, [TRY_SCRIPT, ...args]);

it('shows the measurements and switches a board', {
  skip: supervisorSkipReason('board'),
}, async () => {
  const supervisor = await SupervisorBoard.start();
  try {
    const [port = ''] = supervisor.ports;
    supervisor.breakWire(5);
    const program = startTryScript(port, 'off', '2');
    await program.waitFor(/board 2: 0\.00 V, switched off/);
    assert.deepEqual(await supervisor.readRelays(2), ['off']);
    await program.waitFor(/board 2: 5\.\d\d V, has power/);
    assert.match(program.output, /board 5: not connected/);
    supervisor.setVoltage(3, 0);
    await program.waitFor(/board 3: its 5 V has just dropped\nboard 3: 0\.00 V, has lost power/);
    assert.match(program.output, /^press Ctrl-C to exit$/m);
    assert.match(program.output, /^the supervisor receives our messages$/m);
    await program.stop();
  } finally {
    await supervisor.stop();
  }
});

it('prints what the manual shows at each step of the bench test', {
  skip: supervisorSkipReason('board'),
}, async () => {
  const supervisor = await SupervisorBoard.start({ hasNoPins: true });
  try {
    const program = startTryScript(supervisor.ports[0] ?? '');
    for (const board of [1, 2, 3, 4, 5, 6]) {
      await program.waitFor(new RegExp(`board ${board}: not connected`));
    }
    // Wait for the response to the script's heartbeat; a periodic status may arrive before or after
    // it.
    await until('the response', 30_000, () =>
      program.output.includes('the supervisor receives our messages'),
    );
    const outputLength = program.output.length;
    // The free end of the first resistor is connected to 5 V, left open, and then grounded.
    supervisor.repairWire(1);
    await program.waitFor(/board 1: 5\.\d\d V, has power\n/);
    supervisor.breakWire(1);
    await program.waitFor(/board 1: not connected\n/);
    supervisor.setVoltage(1, 0);
    supervisor.repairWire(1);
    await program.waitFor(/board 1: 0\.00 V, has lost power\n/);
    // The unconnected pins do not flicker.
    assert.doesNotMatch(program.output.slice(outputLength), /^board [2-6]: /m);
    await program.stop();
  } finally {
    await supervisor.stop();
  }
});

it('switches a board from each of the two ports concurrently', {
  skip: supervisorSkipReason('board'),
}, async () => {
  const supervisor = await SupervisorBoard.start();
  try {
    const [first = '', second = ''] = supervisor.ports;
    const programs = [startTryScript(first, 'off', '1'), startTryScript(second, 'off', '2')];
    for (const [index, program] of programs.entries()) {
      await program.waitFor(new RegExp(`board ${index + 1}: \\d\\.\\d\\d V, switched off`));
    }
    for (const program of programs) await program.stop();
  } finally {
    await supervisor.stop();
  }
});

it('reports invalid arguments and unusable ports', async () => {
  const assertFailsWith = async (message: RegExp, ...args: readonly string[]) => {
    const program = startTryScript(...args);
    assert.equal((await program.exited).code, 1);
    assert.match(program.output, message);
    assert.equal(program.output.trimEnd().split('\n').length, 1, program.output);
  };
  await assertFailsWith(/^usage: /);
  await assertFailsWith(/^usage: /, '/dev/null', 'off', '7');
  const directory = tempDir();
  await assertFailsWith(/no such port; `ls /, path.join(directory, 'tty'));
  fs.writeFileSync(path.join(directory, 'file'), '');
  await assertFailsWith(/is not a serial port/, path.join(directory, 'file'));
});

describe('with a faulty supervisor', { skip: NO_SOCAT, timeout: 60_000 }, () => {
  let cable: SerialCable;
  let supervisor: FakeSupervisor;

  beforeEach(async () => {
    cable = new SerialCable();
    await cable.plug();
    supervisor = new FakeSupervisor(cable);
  });
  afterEach(() => cable.dispose());

  it('retransmits a command until it is answered, and reports when it never is', async () => {
    supervisor.commandsToIgnore = 3;
    const program = startTryScript(cable.path, 'off', '3');
    await program.waitFor(/board 3: 0\.00 V, switched off/);
    // One more retransmission may cross the response.
    assert.ok(supervisor.commands.length >= 4);
    assert.deepEqual(supervisor.switched, [[3, 1]]);
    await program.stop();

    supervisor.commandsToIgnore = Number.POSITIVE_INFINITY;
    const unanswered = startTryScript(cable.path, 'off', '4');
    assert.equal((await unanswered.exited).code, 1);
    assert.match(unanswered.output, /^no response: check whether board 4 was switched/m);
  });

  it('ignores statuses of another version, and survives invalid messages', async () => {
    const program = startTryScript(cable.path);
    await program.waitFor(/board 1: 5\.00 V, has power/);
    supervisor.isUnresponsive = true;
    // Version 1, but with an eight-byte item.
    cable.send(encodeFrame(Buffer.from('8401101b0000000100000000', 'hex')));
    supervisor.send([2, 16, 0, 0, 7, 7, 0, ...Array.from({ length: 6 }, () => [3, 99, 0]).flat()]);
    await program.waitFor(/its firmware is a different version/);
    assert.doesNotMatch(program.output, /switched off/);
    await program.stop();
  });

  it('exits with a message when the cable is pulled', async () => {
    const program = startTryScript(cable.path);
    await program.waitFor(/the supervisor receives our messages/);
    await cable.unplug();
    assert.equal((await program.exited).code, 1);
    assert.match(
      program.output,
      /\n\S+ disappeared: its cable is unplugged, or the supervisor has no power\n$/,
    );
  });
});
