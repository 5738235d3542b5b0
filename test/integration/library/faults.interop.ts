/** The library's recipes under faults, against Apache ZooKeeper. */
import { describe } from 'node:test';
import { apacheUnavailableReason } from '../../helpers/apache/apache.ts';
import { testRecipesUnderFaults } from './recipes/suite.ts';

const { PICKET_REQUIRE_INTEROP } = process.env;
const skip = PICKET_REQUIRE_INTEROP === '1' ? false : (apacheUnavailableReason() ?? false);

describe('the library on three ZooKeeper servers', { skip }, () =>
  testRecipesUnderFaults('apache'),
);
