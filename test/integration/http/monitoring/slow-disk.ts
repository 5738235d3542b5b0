/** Preloaded into a server: delays its flushes as the file `slow` beside its dataDir specifies. */
import path from 'node:path';
import process from 'node:process';
import { impairCard } from '../../../../node/tools/lab/boards/preload/board-fs.ts';

const { SLOW_DATA_DIR: dataDir = '' } = process.env;
const speedFile = path.join(dataDir, '../slow');
impairCard({ dataDir, speedFile }, () => ({ clockAheadMs: 0, isReadOnly: false }));
