/** Runs `picket server` as a user other than root, who may be unable to read this checkout. */
import path from 'node:path';
import { MAIN } from '../commands/run-picket.ts';
import { Program } from './processes.ts';

/** As root, the process loads the modules and then switches to `uid`. Other users do not switch. */
export function startServerAsUser(uid: number, configFile: string): Program {
  const command = path.join(path.dirname(MAIN), 'server-command.js');
  const code = `
    const { runServer } = await import(${JSON.stringify(command)});
    if (process.getuid() === 0) {
      process.setgroups([]);
      process.setgid(${uid});
      process.setuid(${uid});
      delete process.env.HOME;
    }
    process.exitCode = await runServer(process.argv[1]);`;
  return new Program(process.execPath, ['--input-type=module', '-e', code, configFile]);
}
