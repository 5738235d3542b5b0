/** The version of a release, on which all files that state one must agree. */
import { parse } from 'yaml';
import { readCheckoutFile } from '../debian/checkout.ts';
import { PackagingError } from '../debian/tools.ts';

export function releaseVersion(tag: string | undefined): string {
  const { version } = JSON.parse(readCheckoutFile('package.json'));
  const stated = {
    'package-lock.json': JSON.parse(readCheckoutFile('package-lock.json')).version,
    'ansible/galaxy.yml': parse(readCheckoutFile('ansible/galaxy.yml')).version,
    'the first section of CHANGELOG.md': /^## (\S+)/m.exec(readCheckoutFile('CHANGELOG.md'))?.[1],
    '--tag': tag?.replace(/^v/, '') ?? version,
  };
  const others = Object.entries(stated).filter(([, it]) => it !== version);
  if (others.length === 0) return version;
  const list = others.map(([place, it]) => `${place} says ${it ?? 'nothing'}`).join(', and ');
  throw new PackagingError(
    `the version in package.json is ${version}, but ${list}. Make them agree: see ` +
      'CONTRIBUTING.md, "Releases".',
  );
}
