/** The library's API against Apache ZooKeeper. */
import { ApacheEnsemble, apacheUnavailableReason } from '../../helpers/apache/apache.ts';
import { describeLibrary } from './cases/library-suite.ts';

const { PICKET_REQUIRE_INTEROP } = process.env;
const skip = PICKET_REQUIRE_INTEROP === '1' ? false : (apacheUnavailableReason() ?? false);

describeLibrary('ZooKeeper', (options) => ApacheEnsemble.start(1, options), skip);
