/** The package's documentation: manual, man page, bash completion and licenses. */
import fs from 'node:fs';
import { commandLine } from '../../node/cli/command-line.ts';
import { NODE_VERSION } from './architectures.ts';
import { bashCompletion } from './bash-completion.ts';
import { checkoutText, inCheckout } from './checkout.ts';
import { manPage } from './man-page.ts';
import { MAINTAINER, type PackageTarget } from './package-target.ts';
import type { Staging } from './staging.ts';

const DOC = 'usr/share/doc/picket';

export function addDocumentation(staging: Staging, edition: PackageTarget): void {
  const picket = commandLine('picket', () => undefined);
  staging.writeCompressed('usr/share/man/man1/picket.1', manPage(picket, edition));
  staging.write('usr/share/bash-completion/completions/picket', bashCompletion(picket));
  const pages = fs
    .readdirSync(inCheckout('docs'), { recursive: true })
    .map((name) => `docs/${name}`)
    .filter((name) => fs.statSync(inCheckout(name)).isFile());
  for (const name of ['README.md', ...pages]) staging.copy(`${DOC}/${name}`, inCheckout(name));
  staging.copy(`${DOC}/examples/zoo.cfg.sample`, inCheckout('deploy/zoo.cfg.sample'));
  staging.writeCompressed(`${DOC}/NEWS`, checkoutText('CHANGELOG.md'));
  staging.writeCompressed(`${DOC}/changelog`, changelog(edition));
  staging.write(`${DOC}/copyright`, copyright(edition));
  staging.writeCompressed(`${DOC}/copyright.npm`, checkoutText('dist/node/LICENSES.txt'));
  if (edition.node === null) return;
  staging.writeCompressed(
    `${DOC}/copyright.node`,
    fs.readFileSync(edition.node.licenseFile, 'utf8'),
  );
  staging.copy(
    'usr/share/lintian/overrides/picket',
    inCheckout('deploy/debian/files/lintian-overrides'),
  );
}

function changelog({ version, date }: PackageTarget): string {
  return `picket (${version}) unstable; urgency=medium

  * NEWS.gz in this directory lists the changes.

 -- ${MAINTAINER}  ${date.toUTCString().replace('GMT', '+0000')}
`;
}

function copyright({ date, node }: PackageTarget): string {
  const nodeLicense = `The licenses of Node.js ${NODE_VERSION} are in copyright.node.gz.\n`;
  return `Copyright ${date.getUTCFullYear()} the authors of Picket

Picket is licensed under the Apache License, Version 2.0:
/usr/share/common-licenses/Apache-2.0

The program includes code from npm packages, whose licenses are in copyright.npm.gz.
${node === null ? '' : nodeLicense}`;
}
