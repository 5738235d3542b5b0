/** Preloaded into a server: delays its flushes while the file `slow` exists beside its dataDir. */
import path from 'node:path';
import process from 'node:process';
import { impairCard } from '../../../../node/lab/boards/preload/board-fs.ts';

const { SLOW_DATA_DIR: dataDir = '' } = process.env;
const condition = { clockAheadMs: 0, flushDelayMs: 600, isReadOnly: false };
const slowMark = path.join(dataDir, '../slow');
const setup = { dataDir, slowMark, condition, sensors: '', relays: {}, election: null };
impairCard(setup, () => condition);
