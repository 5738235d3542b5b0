/** Picket's four-letter word `room`: memory usage and limits, for diagnosing a SystemError. */
import type { ServerView } from '../view/view-types.ts';

/** One tab-separated name and value per line. Sizes are in bytes. */
export function roomText({ memory, mode }: ServerView): string {
  const { leader } = memory;
  const lines = [
    `mode\t${mode}`,
    ...(leader === null ? [] : [`leader\t${leader.sid} ${leader.host}`]),
    `tree_bytes\t${memory.treeBytes}`,
    `tree_bytes_max\t${memory.treeBytesMax}`,
    `watch_bytes\t${memory.watchBytes}`,
    `watch_bytes_max\t${memory.watchBytesMax}`,
    `client_watch_bytes_max\t${memory.clientWatchBytesMax}`,
  ];
  return `${lines.join('\n')}\n`;
}
