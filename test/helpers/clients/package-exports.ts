/** Loads the bundles that applications import, with the types of their sources. */
import type * as Library from '../../../node/client/library/index.ts';
import type * as Testing from '../../../node/client/testing/testing.ts';

/** A variable, because the compiler would look for a build that does not exist yet. */
const PACKAGE: string = 'picket-zk';

export function importLibrary(): Promise<typeof Library> {
  return import(PACKAGE);
}

export function importTesting(): Promise<typeof Testing> {
  return import(`${PACKAGE}/testing`);
}
