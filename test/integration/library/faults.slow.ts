/** The library's recipes under faults, against Picket. faults.interop.ts uses ZooKeeper. */
import { describe } from 'node:test';
import { testRecipesUnderFaults } from './recipes/suite.ts';

describe('the library on three Picket servers', () => testRecipesUnderFaults('picket'));
