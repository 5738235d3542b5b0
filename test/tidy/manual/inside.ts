/**
 * Runs inside the namespaces created by commands.slow.ts. `inside.js DIR PAGE...` executes each
 * page's commands from top to bottom and compares their output with the page's `text` blocks.
 */
import fs from 'node:fs';
import path from 'node:path';
import { ApacheFixture, create } from '../../helpers/apache/apache-files.ts';
import { settingsOf } from '../../helpers/repository/page-settings.ts';
import {
  type Block,
  blocksOf,
  boardsOf,
  patternOf,
  portableBlocksOf,
  readPage,
  SETTING_UP,
} from '../../helpers/repository/pages.ts';
import { readFile } from '../../helpers/repository/source-files.ts';
import { REPO_DIR } from '../../helpers/servers/picket.ts';
import { type Program, until } from '../../helpers/system/processes.ts';
import { Boards } from './boards.ts';

const TIMEOUT_MS = 60_000;
/** Commands that keep running, and the output that shows they are ready. */
const LONG_RUNNING: ReadonlyArray<readonly [command: RegExp, isReady: RegExp]> = [
  [/^npm start/m, /Stop all/],
  // Subscribers get retained messages, so they may start late.
  [/^mosquitto_sub/m, /(?:)/],
  // These run until Ctrl-C, and those that print begin with the current state.
  [/^picket (watch|elect|lock -s) /, /(?:)/],
];
const MQTT_PASSWORD_FILE = '/etc/picket/mqtt-password';
/** Mosquitto must stay root, because its default user may not be mapped in the namespace. */
const BROKER = `cd /etc; printf 'picket:PASSWORD\\nhome:PASSWORD\\n' >mosquitto.passwords
  mosquitto_passwd -U mosquitto.passwords
  printf 'listener 1883\\npassword_file /etc/mosquitto.passwords\\nuser root\\n' >mosquitto.conf
  exec mosquitto -c mosquitto.conf`;

/** The MQTT reference assumes the login that the guide saves. */
const MQTT_LOGIN = blocksOf(readPage('docs/use/mqtt.md#following-a-znode'))[0]?.text ?? '';

/** Runs one page's blocks and collects their output. */
class PageRunner {
  private readonly boards: Boards;
  private running: Program[] = [];

  constructor(boards: Boards) {
    this.boards = boards;
  }

  async run(block: Block): Promise<void> {
    if (block.note.startsWith('not run')) return;
    if (block.language === 'text') return await this.expect(block);
    if (block.language === 'python') {
      await this.finish(this.boards.run(1, `/usr/bin/python3 -c ${quoted(block.text)}`));
    }
    if (block.language !== 'sh') return;
    const programs = boardsOf(block).map((sid) => {
      return this.boards.run(sid, this.substitute(block.text, sid));
    });
    const [, isReady] = LONG_RUNNING.find(([command]) => command.test(block.text)) ?? [];
    for (const program of programs) {
      if (isReady === undefined) await this.finish(program);
      else await this.waitUntilReady(program, isReady);
    }
  }

  /** Substitutes the board's server id, and the pid that `picket up` printed. */
  private substitute(text: string, sid: number): string {
    const [, pid = 'PID'] = /kill -9 (\d+)/.exec(this.output) ?? [];
    return text.replace(/(echo|--sid) 1\b/g, `$1 ${sid}`).replace(/\bPID\b/, pid);
  }

  private async finish(program: Program): Promise<void> {
    this.running.push(program);
    await program.awaitSuccess(TIMEOUT_MS);
  }

  private async waitUntilReady(program: Program, isReady: RegExp): Promise<void> {
    this.running.push(program);
    await program.waitFor(isReady, TIMEOUT_MS);
  }

  private get output(): string {
    return this.running.map(({ output }) => output).join('\n');
  }

  private async expect({ text }: Block): Promise<void> {
    const pattern = patternOf(text);
    await until(`${pattern} in the output`, TIMEOUT_MS, () => pattern.test(this.output)).catch(
      (error: Error) => {
        throw new Error(`${error.message}:\n${this.output}`);
      },
    );
  }
}

function quoted(text: string): string {
  return `'${text.replaceAll("'", "'\\''")}'`;
}

/** The example in docs/reference/configuration.md, plus the settings in `blocks`. */
function configFor(blocks: readonly Block[]): string {
  const isConfig = ({ language }: Block): boolean => language === 'properties';
  const example = blocksOf(readFile('docs/reference/configuration.md')).find(isConfig)?.text ?? '';
  const added = blocks.filter(isConfig).map(({ text }) => text);
  const set = settingsOf(blocks.filter(({ note }) => note === 'not run: added to zoo.cfg'));
  const config = [example, ...added.filter((text) => text !== example), set].join('');
  return config.replace('mqtt.passwordFile=-', `mqtt.passwordFile=${MQTT_PASSWORD_FILE}`);
}

/** Creates the data and configuration of a stopped ZooKeeper server on every board. */
function createZooKeeperData(boards: Boards): void {
  const { dataDir } = new ApacheFixture().write(create('/from-zookeeper'));
  for (const sid of boards.sids) {
    fs.cpSync(dataDir, boards.fileOn(sid, 'var/lib/zookeeper'), { recursive: true });
    fs.writeFileSync(boards.fileOn(sid, 'var/lib/zookeeper/myid'), `${sid}\n`);
    const conf = boards.fileOn(sid, 'etc/zookeeper/conf');
    fs.mkdirSync(conf, { recursive: true });
    fs.writeFileSync(path.join(conf, 'zoo.cfg'), 'dataDir=/var/lib/zookeeper\nclientPort=2181\n');
  }
  fs.rmSync(dataDir, { recursive: true });
}

async function startEnsemble(boards: Boards): Promise<void> {
  const start = [1, 2, 3].map((sid) => {
    const script = `mkdir -p /var/lib/picket; echo ${sid} >/var/lib/picket/myid`;
    return boards.runAsRoot(sid, `${script}; systemctl start picket`).awaitSuccess(TIMEOUT_MS);
  });
  await Promise.all(start);
}

async function run(dir: string, names: readonly string[]): Promise<void> {
  const boards = await Boards.make(dir, REPO_DIR);
  const blocks = names.map((name) => portableBlocksOf(readFile(name)));
  const config = configFor(blocks.flat());
  for (const sid of boards.sids) {
    fs.writeFileSync(boards.fileOn(sid, 'etc/picket/zoo.cfg'), config);
  }
  createZooKeeperData(boards);
  if (config.includes('picket.mqtt.url')) {
    for (const sid of boards.sids)
      fs.writeFileSync(boards.fileOn(sid, MQTT_PASSWORD_FILE), 'PASSWORD\n');
    await boards.run(1, MQTT_LOGIN).awaitSuccess(TIMEOUT_MS);
    await boards.runAsRoot(1, BROKER).waitFor(/running/, TIMEOUT_MS);
  }
  if (!names.some((name) => SETTING_UP.flat().includes(name))) await startEnsemble(boards);
  for (const page of blocks) {
    const runner = new PageRunner(boards);
    for (const block of page) {
      await runner.run(block).catch((error: Error) => {
        throw new Error(`${block.place}: ${error.message}`);
      });
    }
  }
}

// Outside those namespaces, the pages would change this machine's network and mounts.
if (process.pid !== 1) throw new Error('run this with: npm test -- manual/commands');

const [dir = '', ...names] = process.argv.slice(2);
try {
  await run(dir, names);
} catch (error) {
  process.stdout.write(`${error instanceof Error ? error.message : error}\n`);
  process.exitCode = 1;
}
process.exit();
