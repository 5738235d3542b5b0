/** The version, architecture and maintainer of a package. */
import type { ArchName } from './architectures.ts';
import type { NodeRuntime } from './node-runtime.ts';

export const MAINTAINER = 'Picket maintainers <maintainers@picket.invalid>';

export interface PackageTarget {
  readonly version: string;
  readonly arch: ArchName;
  readonly date: Date;
  /** Null if the package depends on Debian's Node.js. */
  readonly node: NodeRuntime | null;
}
