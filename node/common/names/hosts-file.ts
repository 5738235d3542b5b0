/** Reads /etc/hosts, and the resolver's other files, which have the same comments. */
import net from 'node:net';

export async function findInHostsFile(name: string): Promise<string[]> {
  const text = await readSystemFile('/etc/hosts');
  // An ad blocker's file can have a million lines, so only those with the name are split.
  const matches = text.matchAll(new RegExp(`[ \\t]${name.replace(/\W/g, '\\$&')}(?!\\S)`, 'gi'));
  return [...matches].flatMap(({ index }) => {
    const line = text.slice(text.lastIndexOf('\n', index) + 1, index);
    const [address = ''] = line.trim().split(/\s/, 1);
    return net.isIP(address) === 0 ? [] : address;
  });
}

/** The text without comments; empty if the file is unreadable. */
export function readSystemFile(file: string): Promise<string> {
  // An import would load all of the module's optional parts whenever the library is imported.
  const fs = process.getBuiltinModule('node:fs');
  return new Promise<string>((resolve) => {
    fs.readFile(file, 'latin1', (error, text) => resolve(error ? '' : text.replace(/#.*/g, '')));
    // Node's permission model throws instead of calling back.
  }).catch(() => '');
}
