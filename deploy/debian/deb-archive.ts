/** Encodes a package as deb(5) describes it: two compressed tar archives in an ar archive. */
import path from 'node:path';
import SevenZip from '7z-wasm';
import { packTar, type TarEntry } from 'modern-tar';
import { EXECUTABLE, gzip, type Staging } from './staging.ts';
import { PackagingError } from './tools.ts';

/**
 * The dictionary is that of dpkg-deb, and sets the memory that a board needs to unpack. The fast
 * mode takes a quarter of the default's time, for 8% more bytes.
 */
const XZ_METHOD = '-m0=LZMA2:d=8m:a=0:mf=hc4:fb=64:mc=24';

export interface DebContents {
  readonly control: Staging;
  readonly data: Staging;
  readonly date: Date;
}

export async function encodeDeb(contents: DebContents, isQuick: boolean): Promise<Buffer> {
  const { control, data, date } = contents;
  const dataTar = await encodeTar(data, date);
  return encodeAr(date, [
    ['debian-binary', Buffer.from('2.0\n')],
    ['control.tar.gz', gzip(await encodeTar(control, date), 9)],
    isQuick ? ['data.tar.gz', gzip(dataTar, 1)] : ['data.tar.xz', await xz(dataTar)],
  ]);
}

function encodeTar({ files, links }: Staging, mtime: Date): Promise<Uint8Array> {
  const common = { mtime, uid: 0, gid: 0, uname: 'root', gname: 'root', size: 0 };
  const entries = new Map<string, TarEntry>();
  const addParents = (name: string): void => {
    const parent = path.posix.dirname(name);
    if (parent !== '.') addParents(parent);
    const folder = parent === '.' ? './' : `./${parent}/`;
    entries.set(parent, {
      header: { ...common, name: folder, type: 'directory', mode: EXECUTABLE },
    });
  };
  for (const [name, { content, mode }] of [...files].sort(([a], [b]) => (a < b ? -1 : 1))) {
    addParents(name);
    const header = { ...common, name: `./${name}`, size: content.length, mode };
    entries.set(name, { header, body: content });
  }
  // Like dpkg-deb, put the links last, so that their targets exist when they are unpacked.
  for (const [name, linkname] of links) {
    addParents(name);
    entries.set(name, {
      header: { ...common, name: `./${name}`, type: 'symlink', linkname, mode: 0o777 },
    });
  }
  return packTar([...entries.values()]);
}

async function xz(bytes: Uint8Array): Promise<Uint8Array> {
  const errors: string[] = [];
  const sevenZip = await SevenZip.default({
    print: () => undefined,
    printErr: (it) => errors.push(it),
  });
  const input = sevenZip.FS.open('data.tar', 'w');
  // The last argument saves a copy.
  sevenZip.FS.write(input, bytes, 0, bytes.length, 0, true);
  sevenZip.FS.close(input);
  sevenZip.callMain(['a', '-txz', XZ_METHOD, '-mmt=off', 'data.tar.xz', 'data.tar']);
  if (errors.length > 0) {
    throw new PackagingError(`cannot compress the package: ${errors.join(' ')}. Try --quick.`);
  }
  return sevenZip.FS.readFile('data.tar.xz');
}

function encodeAr(date: Date, members: readonly (readonly [string, Uint8Array])[]): Buffer {
  const seconds = String(Math.floor(date.getTime() / 1000));
  const parts = members.flatMap(([name, content]) => {
    // Name, time, owner, group, mode and size.
    const header = `${name.padEnd(16)}${seconds.padEnd(12)}0     0     100644  `;
    const size = `${String(content.length).padEnd(10)}\`\n`;
    return [Buffer.from(header + size), content, Buffer.alloc(content.length % 2, '\n')];
  });
  return Buffer.concat([Buffer.from('!<arch>\n'), ...parts]);
}
