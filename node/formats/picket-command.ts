/** Writes the `picket` commands that messages recommend, so that they can be pasted. */

type Subcommand =
  | ('backup' | 'board' | 'certs' | 'check' | 'cli' | 'config' | 'doctor' | 'host' | 'import')
  | ('init' | 'invite' | 'join' | 'leave' | 'log' | 'members' | 'mqtt' | 'power' | 'recover')
  | ('restart' | 'restore' | 'server' | 'set-aside' | 'status' | 'user');

/** A subcommand with its arguments. */
export type CommandWords = Subcommand | `${Subcommand} ${string}`;

let invocation = { program: 'picket', isSudo: false };

/** Call once, at startup: how the user runs Picket here, such as `npx picket`. */
export function setInvocation(program: string, isSudo = false): void {
  invocation = { program, isSudo };
}

/** By default with `sudo` if the running command has it. */
export function picket(words: CommandWords, isSudo = invocation.isSudo): string {
  return `${isSudo ? 'sudo ' : ''}${invocation.program} ${words}`;
}
