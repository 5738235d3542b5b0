/** The package's documentation: manual, man page, bash completion and licenses. */
import fs from 'node:fs';
import path from 'node:path';
import { createProgram } from '../../node/tools/cli/command-line.ts';
import { generateBashCompletion } from '../../node/tools/cli/completion/bash-completion.ts';
import { NODE_VERSION } from './architectures.ts';
import { checkoutPath, readCheckoutFile } from './checkout.ts';
import { generateManPage } from './man-page.ts';
import { MAINTAINER, type PackageTarget } from './package-target.ts';
import { INSTALL_DIR } from './program-files.ts';
import type { Staging } from './staging.ts';

const DOC = 'usr/share/doc/picket';
/** Files outside `docs` that the manual links to or uses. */
const REFERENCED_FILES = [
  'README.md',
  'ARCHITECTURE.md',
  'CHANGELOG.md',
  'CONTRIBUTING.md',
  'PROTOCOL.md',
  'hw/firmware/supervisor.hex',
  'hw/protocol.md',
  'hw/try.js',
  'hw/vectors.json',
];

export function addDocumentation(staging: Staging, target: PackageTarget): void {
  const picket = createProgram('picket', () => undefined);
  staging.writeCompressed('usr/share/man/man1/picket.1', generateManPage(picket, target));
  staging.write('usr/share/bash-completion/completions/picket', generateBashCompletion(picket));
  const pages = manualFiles(checkoutPath('docs')).map((name) => `docs/${name}`);
  for (const name of [...REFERENCED_FILES, ...pages]) staging.copy(`${DOC}/${name}`, name);
  // `picket help` reads its own copy, because minimal images exclude /usr/share/doc (Debian Policy
  // 12.3). Links to it would hide the pages from `grep -r`.
  for (const name of pages.filter((it) => it.endsWith('.md'))) {
    staging.copy(`${INSTALL_DIR}/${name}`, name);
  }
  staging.copy(`${DOC}/examples/zoo.cfg.sample`, 'deploy/zoo.cfg.sample');
  for (const name of fs.readdirSync(checkoutPath('deploy/monitoring'))) {
    staging.copy(`${DOC}/examples/monitoring/${name}`, `deploy/monitoring/${name}`);
  }
  staging.writeCompressed(`${DOC}/NEWS`, readCheckoutFile('CHANGELOG.md'));
  staging.writeCompressed(`${DOC}/changelog`, formatChangelog(target));
  staging.write(`${DOC}/copyright`, formatCopyright(target));
  staging.writeCompressed(`${DOC}/copyright.npm`, readCheckoutFile('dist/node/LICENSES.txt'));
  if (target.node === null) return;
  const nodeLicense = fs.readFileSync(target.node.licenseFile, 'utf8');
  staging.writeCompressed(`${DOC}/copyright.node`, nodeLicense);
  staging.copy('usr/share/lintian/overrides/picket', 'deploy/debian/files/lintian-overrides');
}

/** The files below `dir`, except what Maven has built in the examples. */
export function manualFiles(dir: string): string[] {
  return fs
    .readdirSync(dir, { recursive: true, encoding: 'utf8' })
    .map((name) => name.replaceAll(path.sep, '/'))
    .filter((name) => !/^examples\/[^/]+\/target\//.test(name))
    .filter((name) => fs.statSync(path.join(dir, name)).isFile());
}

function formatChangelog({ version, date }: PackageTarget): string {
  return `picket (${version}) unstable; urgency=medium

  * NEWS.gz in this directory lists the changes.

 -- ${MAINTAINER}  ${date.toUTCString().replace('GMT', '+0000')}
`;
}

function formatCopyright({ date, node }: PackageTarget): string {
  const nodeLicense = `The licenses of Node.js ${NODE_VERSION} are in copyright.node.gz.\n`;
  return `Copyright ${date.getUTCFullYear()} the authors of Picket

Picket is licensed under the Apache License, Version 2.0:
/usr/share/common-licenses/Apache-2.0

The program includes code from npm packages, whose licenses are in copyright.npm.gz.
${node === null ? '' : nodeLicense}`;
}
