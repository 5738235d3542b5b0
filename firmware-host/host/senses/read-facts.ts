/**
 * Reads the board's hardware description for display. `systeminformation` starts subprocesses and
 * blocks for hundreds of milliseconds, so call this rarely and never in a server.
 */
import { type BoardFacts, boardFactsOf } from '../../../node/core/boards/board-facts.ts';

/** Maximum number of disks and of network interfaces to list. */
const ITEMS_MAX = 3;

export async function readFacts(): Promise<BoardFacts> {
  // A CommonJS module exposes its functions on the default export, including in a bundle.
  const { default: information } = await import('systeminformation');
  const { manufacturer, model, raspberry } = await information.system();
  const { total, available } = await information.mem();
  const disks = await information.fsSize();
  const found = await information.networkInterfaces();
  const interfaces = Array.isArray(found) ? found : [found];
  return boardFactsOf({
    model: raspberry === undefined ? `${manufacturer} ${model}`.trim() : model,
    memory: sizeText(total, available),
    disk: listText(disks.map((disk) => `${disk.mount} ${sizeText(disk.size, disk.available)}`)),
    // Omit the addresses: anyone who can reach the client port can read these facts.
    network: listText(
      interfaces
        .filter(({ internal, virtual, ip4, ip6 }) => !internal && !virtual && `${ip4}${ip6}` !== '')
        .map(({ iface, speed }) => `${iface}${speedText(speed)}`),
    ),
  });
}

function sizeText(bytes: number, freeBytes: number): string {
  return `${gigabytes(bytes)} GB (${gigabytes(freeBytes)} free)`;
}

function gigabytes(bytes: number): string {
  const count = bytes / 1e9;
  return count < 10 ? count.toFixed(1) : String(Math.round(count));
}

/** An interface without a link reports -1, and a virtual one reports no speed. */
function speedText(megabits: number | null): string {
  return megabits === null || megabits <= 0 ? '' : ` ${megabits} Mbit/s`;
}

function listText(items: readonly string[]): string {
  const more = items.length - ITEMS_MAX;
  return [...items.slice(0, ITEMS_MAX), ...(more > 0 ? [`${more} more`] : [])].join(', ');
}
