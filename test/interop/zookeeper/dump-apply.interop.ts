/** `picket dump` and `picket apply` against ZooKeeper. Skipped if that is not installed. */
import process from 'node:process';
import { describe } from 'node:test';
import { ApacheEnsemble, apacheUnavailableReason } from '../../helpers/apache/apache.ts';
import { addDumpScenarios, DumpBench } from '../../helpers/commands/dump-scenarios.ts';

const { PICKET_REQUIRE_INTEROP } = process.env;
const skip = PICKET_REQUIRE_INTEROP === '1' ? false : (apacheUnavailableReason() ?? false);

describe('dump and apply on ZooKeeper', { skip }, () => {
  addDumpScenarios(new DumpBench(() => ApacheEnsemble.start(1)));
});
