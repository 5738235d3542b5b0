/**
 * zktop, Debian's curses monitor, sends `stat`, half-closes the connection and draws the response.
 * The test runs it in a pseudo-terminal and reads the screen.
 */
import assert from 'node:assert/strict';
import { fourLetter } from '../../helpers/admin/four-letter.ts';
import { interopTestOnEach, startKazoo } from '../../helpers/interop/harness.ts';
import { PYTHON, ZKTOP } from '../../helpers/interop/software.ts';
import { awaitLeader, type Ensemble } from '../../helpers/servers/ensemble.ts';
import { Program, until } from '../../helpers/system/processes.ts';
import { renderScreen } from './screen.ts';

/** Runs a command in a pseudo-terminal of 40 lines by 100 columns, forwarding standard input. */
const PTY_WRAPPER = `
import fcntl, os, pty, struct, sys, termios, threading
pid, screen = pty.fork()
if pid == 0:
    fcntl.ioctl(0, termios.TIOCSWINSZ, struct.pack("HHHH", 40, 100, 0, 0))
    os.execv(sys.argv[1], sys.argv[1:])
def keys():
    while True:
        key = os.read(0, 1)
        if not key: return
        os.write(screen, key)
threading.Thread(target=keys, daemon=True).start()
try:
    while True: os.write(1, os.read(screen, 4096))
except OSError:
    pass
os._exit(os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]))
`;

interopTestOnEach('zktop', ['zktop', 'kazoo'], async (ensemble) => {
  const leader = await awaitLeader(ensemble);
  const holder = startKazoo('mixed_hold.py', ensemble.connectString, '/held');
  await holder.waitFor(/^HOLDING$/m);
  for (const server of ensemble.servers) await assertShowsServer(ensemble, server.sid, leader);
  holder.write('end\n');
  await holder.awaitSuccess();
});

async function assertShowsServer(ensemble: Ensemble, sid: number, leader: number): Promise<void> {
  const { clientPort } = ensemble.server(sid);
  const top = new Program(
    PYTHON,
    ['-u', '-c', PTY_WRAPPER, ZKTOP, '--servers', `127.0.0.1:${clientPort}`],
    { env: { TERM: 'linux' } },
  );
  const mode = ensemble.servers.length === 1 ? 'S' : sid === leader ? 'L' : 'F';
  const screen = (): string => renderScreen(top.output);
  const row = new RegExp(
    `^0 +127\\.0\\.0\\.1 +${clientPort} ${mode} +\\d+ +\\d+ +\\d+ +\\d+ +\\d`,
    'm',
  );
  await until(`server ${sid} as ${mode} on the screen`, 60_000, () => row.test(screen()));
  assert.match(screen(), /Ensemble -- nodecount:\d+ zxid:0x[0-9a-f]+ sessions:\d+/);
  // The client list always includes zktop's own connection.
  await until('a client on the screen', 60_000, () =>
    /^127\.0\.0\.1 +\d+ 0 \d +\d+ +\d+ +\d+/m.test(screen()),
  );
  assert.match(screen(), /CLIENT +PORT S I +QUEUED +RECVD +SENT/);
  top.write('r');
  await until('the reset', 60_000, () => screen().includes('Server stats reset'));
  assert.match(await fourLetter(clientPort, 'stat'), /^Received: \d{1,3}$/m);
  top.write('q');
  await top.awaitSuccess();
}
