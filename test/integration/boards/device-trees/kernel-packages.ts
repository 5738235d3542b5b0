/** Downloads Debian's ARM kernels from apt's mirror, without changing the machine's apt state. */
import fs from 'node:fs';
import path from 'node:path';
import { run } from '../../../helpers/system/processes.ts';
import { aptArguments } from '../../../provisioning/rig/card-image.ts';

export interface Kernel {
  readonly suite: string;
  readonly architecture: string;
  readonly flavor: string;
}

const TIMEOUT = { timeoutMs: 600_000 };
const KEYRING = '/usr/share/keyrings/debian-archive-keyring.gpg';

/** Unpacks the kernel's device trees below `dir`, which must be empty, and lists them. */
export async function fetchDeviceTrees(
  { suite, architecture, flavor }: Kernel,
  dir: string,
): Promise<string[]> {
  const [source = ''] = await aptArguments(suite);
  const sources = path.join(dir, 'sources.list');
  fs.writeFileSync(sources, `${source.replace('deb ', `deb [signed-by=${KEYRING}] `)}\n`);
  fs.mkdirSync(path.join(dir, 'lists/partial'), { recursive: true });
  const settings = Object.entries({
    'Dir::Etc::SourceList': sources,
    'Dir::Etc::SourceParts': '-',
    'Dir::State::Lists': path.join(dir, 'lists'),
    'Dir::State::Status': '/dev/null',
    'Dir::Cache': dir,
    'APT::Architecture': architecture,
    'APT::Architectures': architecture,
  }).map(([key, value]) => `-o${key}=${value}`);
  const apt = (program: string, ...args: string[]) =>
    run(program, [...settings, ...args], { ...TIMEOUT, cwd: dir });
  await apt('apt-get', 'update', '--error-on=any');
  const depends = await apt('apt-cache', 'depends', `linux-image-${flavor}`);
  const image = /Depends: (linux-image-\S+)/.exec(depends)?.[1] ?? '';
  // Newer kernels are split into several packages, of which linux-base has the device trees.
  const base = /Depends: (linux-base-\d\S+)/.exec(await apt('apt-cache', 'depends', image))?.[1];
  await apt('apt-get', 'download', base ?? image);
  const unpack = "dpkg-deb --fsys-tarfile linux-*.deb | tar -x --wildcards '*.dtb'";
  await run('sh', ['-c', unpack], { ...TIMEOUT, cwd: dir });
  const files = fs.readdirSync(dir, { recursive: true, encoding: 'utf8' });
  return files.filter((it) => it.endsWith('.dtb')).map((it) => path.join(dir, it));
}
