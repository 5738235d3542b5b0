/** Preloaded into a server: all its flushes have the card speed that is published in SPEED_FILE. */
import process from 'node:process';
import { impairCard } from '../../../node/tools/lab/boards/preload/board-fs.ts';

const { SPEED_FILE: speedFile = '' } = process.env;
impairCard({ dataDir: '/', speedFile }, () => ({ clockAheadMs: 0, isReadOnly: false }));
