/**
 * The answer to `room`, a word of Picket's own: how much of the memory for znodes and watches is in
 * use. A client only sees SystemError when it is full; `picket cli` asks here for the reason.
 */
import type { ServerView } from '../view/view-types.ts';

/** Name, TAB, value: a line each, in bytes. */
export function roomText({ room, mode }: ServerView): string {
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
