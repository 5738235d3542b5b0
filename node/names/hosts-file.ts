/** Reads /etc/hosts, and the resolver's other files, which have the same comments. */
import fs from 'node:fs';
import net from 'node:net';

export async function findInHostsFile(name: string): Promise<string[]> {
  const text = (await readSystemFile('/etc/hosts')).toLowerCase();
  const wanted = name.toLowerCase();
  // An ad blocker's file can have a million lines.
  if (!text.includes(wanted)) return [];
  return text.split('\n').flatMap((line) => {
    const [address = '', ...names] = line.includes(wanted) ? line.trim().split(/\s+/) : [];
    return names.includes(wanted) && net.isIP(address) !== 0 ? address : [];
  });
}

/** The text without comments; empty if the file is unreadable. */
export function readSystemFile(file: string): Promise<string> {
  return new Promise<string>((resolve) => {
    fs.readFile(file, 'latin1', (error, text) => resolve(error ? '' : text.replace(/#.*/g, '')));
    // Node's permission model throws instead of calling back.
  }).catch(() => '');
}
