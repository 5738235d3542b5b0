/**
 * `slow-image.js IMAGE SPEED_FILE`: serves a disk image as a FUSE file system of one file, at the
 * speed in SPEED_FILE. Below a loop device it delays the writes and flushes of any program. Like an
 * SD card, it serves one request at a time. It exits when the file is unmounted.
 *
 * Descriptor 3 is the mounted /dev/fuse. The messages are defined in the kernel's linux/fuse.h;
 * the few that a loop device needs do not justify a native binding of libfuse.
 */
import fs from 'node:fs';
import os from 'node:os';
import process from 'node:process';
import { errorCode } from '../../../../core/system-error.ts';
import { CardTimer } from '../speed/card-speed.ts';

const FUSE_FD = 3;
const Op = { getattr: 3, open: 14, read: 15, write: 16, release: 18, fsync: 20, init: 26 };
/** FORGET, INTERRUPT and BATCH_FORGET. */
const UNANSWERED = new Set([2, 36, 42]);
/** The errors of /dev/fuse after an unmount; which one depends on the request in progress. */
const UNMOUNTED = new Set(['ENODEV', 'ECONNABORTED', 'ENOENT']);
const IN_HEADER_BYTES = 40;
const OUT_HEADER_BYTES = 16;
const WRITE_IN_BYTES = 40;
/** The kernel's default limit for one read or write is 32 pages, which have up to 64 KiB. */
const DATA_BYTES_MAX = 32 * 65_536;
const FUSE_BIG_WRITES = 1 << 5;
const FOPEN_DIRECT_IO = 1;

const [imageFile = '', speedFile = ''] = process.argv.slice(2);
const image = fs.openSync(imageFile, 'r+');
const request = Buffer.alloc(DATA_BYTES_MAX + 4096);
const reply = Buffer.alloc(OUT_HEADER_BYTES + DATA_BYTES_MAX);
const input = request.subarray(IN_HEADER_BYTES);
const output = reply.subarray(OUT_HEADER_BYTES);
const timer = new CardTimer(speedFile);

try {
  for (;;) serveRequest();
} catch (error) {
  if (!UNMOUNTED.has(errorCode(error))) throw error;
}

function serveRequest(): void {
  fs.readSync(FUSE_FD, request);
  const opcode = request.readUInt32LE(4);
  if (UNANSWERED.has(opcode)) return;
  const outputBytes = handle(opcode);
  const length = OUT_HEADER_BYTES + (outputBytes ?? 0);
  reply.writeUInt32LE(length, 0);
  reply.writeInt32LE(outputBytes === undefined ? -os.constants.errno.ENOSYS : 0, 4);
  // The request's id.
  request.copy(reply, 8, 8, 16);
  fs.writeSync(FUSE_FD, reply, 0, length);
}

/** Fills `output` and returns its length; undefined for an unsupported request. */
function handle(opcode: number): number | undefined {
  const offset = Number(input.readBigUInt64LE(8));
  const size = input.readUInt32LE(16);
  switch (opcode) {
    case Op.init:
      // Protocol 7.31, its flags and the largest write.
      return fill(64, { 0: 7, 4: 31, 12: FUSE_BIG_WRITES, 20: DATA_BYTES_MAX });
    case Op.getattr: {
      // Seconds of validity, inode, size, mode and link count.
      const { size: imageBytes, mode } = fs.fstatSync(image);
      return fill(104, { 0: 3600, 16: 1, 24: imageBytes, 76: mode, 80: 1 });
    }
    case Op.open:
      return fill(16, { 8: FOPEN_DIRECT_IO });
    case Op.read:
      return fs.readSync(image, output, 0, size, offset);
    case Op.write:
      timer.block(size, false);
      return fill(8, { 0: fs.writeSync(image, input, WRITE_IN_BYTES, size, offset) });
    case Op.fsync:
      // The image itself is not flushed: that would add the latency of this machine's disk.
      timer.block(0, true);
      return 0;
    case Op.release:
      return 0;
    default:
      return undefined;
  }
}

/** Writes a structure of zeros, except for the 32-bit `fields`, which are given by offset. */
function fill(length: number, fields: Readonly<Record<number, number>>): number {
  output.fill(0, 0, length);
  for (const [offset, value] of Object.entries(fields)) output.writeUInt32LE(value, Number(offset));
  return length;
}
