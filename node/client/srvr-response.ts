/** Status output for a server that supports only `srvr`: ZooKeeper or an older Picket. */

const VERSION = /^Zookeeper version: ([\w.]+)(?:-picket-([\w.-]+))?/;
const REFUSAL = 'srvr is not executed because it is not in the whitelist';
const NOT_SERVING = 'not currently serving requests';

/** Whether the lines are a `srvr` response. Any program could be listening on the port. */
export function isSrvrResponse(lines: readonly string[]): boolean {
  const [firstLine = ''] = lines;
  return VERSION.test(firstLine) || firstLine.includes(REFUSAL) || firstLine.includes(NOT_SERVING);
}

export function srvrStatusLines(server: string, lines: readonly string[]): string[] {
  const [firstLine = ''] = lines;
  if (firstLine.includes(REFUSAL)) {
    return [`${server} rejects srvr: add srvr to its 4lw.commands.whitelist.`];
  }
  return [
    `${server} runs ${describeSoftware(firstLine)}.`,
    'It does not report board health: query a server that runs this version of Picket.',
    'Its response to srvr:',
    '',
    ...lines,
  ];
}

export function describeSoftware(line: string): string {
  const [, zookeeper, picket] = VERSION.exec(line) ?? [];
  if (picket !== undefined) return `Picket ${picket}`;
  return zookeeper === undefined
    ? 'Apache ZooKeeper or an earlier Picket'
    : `Apache ZooKeeper ${zookeeper}`;
}
