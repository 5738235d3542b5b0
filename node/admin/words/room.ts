/**
 * The Picket-specific `room` command reports memory usage and limits for znodes and watches. A
 * client sees only SystemError at the limit, so `picket cli` uses this to explain the error.
 */
import type { ServerView } from '../view/view-types.ts';

/** One name TAB value per line. Sizes are in bytes. */
export function roomText({ memory: room, mode }: ServerView): string {
  const { leader } = room;
  const lines = [
    `mode\t${mode}`,
    ...(leader === null ? [] : [`leader\t${leader.sid} ${leader.host}`]),
    `tree_bytes\t${room.treeBytes}`,
    `tree_bytes_max\t${room.treeBytesMax}`,
    `watch_bytes\t${room.watchBytes}`,
    `watch_bytes_max\t${room.watchBytesMax}`,
    `client_watch_bytes_max\t${room.clientWatchBytesMax}`,
  ];
  return `${lines.join('\n')}\n`;
}
