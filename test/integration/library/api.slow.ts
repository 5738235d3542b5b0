/** The library's API against Picket. api.interop.ts runs the same cases against ZooKeeper. */

import { PicketEnsemble } from '../../helpers/servers/picket.ts';
import { describeLibrary } from './cases/library-suite.ts';

describeLibrary('Picket', (options) => PicketEnsemble.start(1, options));
