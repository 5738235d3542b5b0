/**
 * Tests a supervisor without an ensemble: `node try.js PORT` shows its measurements, and `node
 * try.js PORT off 2` switches board 2 off for five seconds. protocol.md describes the messages.
 */
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import process from 'node:process';
import tty from 'node:tty';

const VERSION = 1;
const HELLO = 1;
const COMMAND = 2;
const STATUS = 16;
const FELL = 17;
const REFUSAL = 18;

const OFF_MS = 5000;
const VALID_MS = 2000;
/** An Arduino resets when its USB port is opened, and its bootloader takes two seconds. */
const SILENCE_MS = 6000;
/** After this many unanswered hellos or commands, the line to the supervisor counts as broken. */
const UNANSWERED_MAX = 8;
const STATES = ['no power yet', 'has power', 'has lost power', 'switched off', 'not connected'];
const NOT_CONNECTED = 4;
const REASONS = new Map([
  [1, 'the supervisor restarted after the command was sent'],
  [2, 'the command arrived too late'],
  [3, 'there is no such board'],
  [4, 'the off time is too long'],
  [5, 'the off time is too short'],
]);
const OPEN_ERRORS = new Map([
  ['ENOENT', 'no such port; `ls /dev/ttyACM* /dev/ttyUSB*` lists the USB ports'],
  ['EACCES', 'permission denied; run `sudo usermod -aG dialout $USER`, then log in again'],
  ['EBUSY', 'another program is using it'],
]);
const HELP = 'see picket help reference/diagnostics#supervisor';

const [port, order, board] = process.argv.slice(2);
const isOff = order === 'off' && /^[1-6]$/.test(board ?? '');
if (port === undefined || (order !== undefined && !isOff)) {
  fail('usage: node try.js PORT [off BOARD]     with a board from 1 to 6');
}

const file = opened();
print('press Ctrl-C to exit');
const silence = setTimeout(() => fail(`no messages from the supervisor; ${HELP}`), SILENCE_MS);
const shown = [];
/** Random sequence numbers distinguish our responses from those to another program on the line. */
const greeting = { seq: 1 + Math.floor(Math.random() * 0x7fff), unanswered: 0, isAnswered: false };
const command = { seq: greeting.seq + 0x8000, unanswered: 0, isAnswered: !isOff, items: null };
let hasLoggedVersion = false;
let piece = [];

new tty.ReadStream(file)
  .on('data', (bytes) => {
    for (const byte of bytes) {
      if (byte !== 0) piece.push(byte);
      else if (piece.length > 0) {
        const items = itemsIn(piece);
        piece = [];
        if (items !== null) take(items);
      }
    }
  })
  .on('error', lose)
  .on('close', lose);
greet();

function opened() {
  try {
    const flags = fs.constants.O_RDWR | fs.constants.O_NOCTTY | fs.constants.O_NONBLOCK;
    const descriptor = fs.openSync(port, flags);
    const settings = ['-F', port, '115200', 'raw', '-echo', '-hupcl', 'clocal'];
    const { status, error, stderr } = spawnSync('stty', settings, { encoding: 'utf8' });
    if (status === 0) return descriptor;
    return fail(`${port} is not a serial port: ${error?.message ?? stderr.trim()}`);
  } catch (error) {
    return fail(`cannot open ${port}: ${OPEN_ERRORS.get(error.code) ?? error.message}`);
  }
}

function greet() {
  if (!greeting.isAnswered && greeting.unanswered === UNANSWERED_MAX) {
    print(`the supervisor does not receive our messages; ${HELP}`);
  }
  greeting.unanswered += 1;
  say([VERSION, HELLO, 0, greeting.seq]);
  // Jitter keeps two programs from colliding forever.
  setTimeout(greet, 450 + Math.random() * 100);
}

/** Retransmits the command until the supervisor responds. */
function repeatCommand() {
  if (command.isAnswered) return;
  if (command.unanswered === UNANSWERED_MAX) {
    fail(`no response: check whether board ${board} was switched; ${HELP}`);
  }
  command.unanswered += 1;
  say(command.items);
  setTimeout(repeatCommand, 100 + Math.random() * 100);
}

function take(items) {
  silence.refresh();
  const [version, kind, , seq, boot, now, ...rest] = items;
  if (version !== VERSION) {
    if (!hasLoggedVersion)
      print('its firmware is a different version: flash the one from this directory');
    hasLoggedVersion = true;
    return;
  }
  // The message is sent three times, with a count that starts at 0.
  if (kind === FELL && items[3] === 0) print(`board ${items[4]}: its 5 V has just dropped`);
  if (kind !== STATUS && kind !== REFUSAL) return;
  if (seq === command.seq && !command.isAnswered) {
    command.isAnswered = true;
    if (kind === REFUSAL)
      fail(`the supervisor rejected the command: ${REASONS.get(rest[0]) ?? rest[0]}`);
  }
  if (kind === REFUSAL) return;
  if (seq === greeting.seq && !greeting.isAnswered) {
    greeting.isAnswered = true;
    print('the supervisor receives our messages');
  }
  show(rest.slice(1));
  if (command.isAnswered || command.items !== null) return;
  const later = (ms) => (now + ms) >>> 0;
  const what = [boot, later(VALID_MS), Number(board), 1, later(OFF_MS)];
  command.items = [VERSION, COMMAND, 0, command.seq, ...what];
  repeatCommand();
}

/** Each board has three numbers: its state, its millivolts, and its remaining off time. */
function show(numbers) {
  for (let index = 0; index < 6; index += 1) {
    const [state, millivolts = 0] = numbers.slice(3 * index);
    if (state === undefined || shown[index] === state) continue;
    shown[index] = state;
    const volts = state === NOT_CONNECTED ? '' : `${(millivolts / 1000).toFixed(2)} V, `;
    print(`board ${index + 1}: ${volts}${STATES[state] ?? `state ${state}`}`);
  }
}

/** Decodes a message into numbers. Returns null if it is corrupt or contains anything else. */
function itemsIn(frame) {
  const bytes = [];
  for (let next = 0; next < frame.length; next += frame[next]) {
    bytes.push(...frame.slice(next + 1, next + frame[next]), 0);
  }
  bytes.pop();
  // A message followed by its checksum has the checksum 0.
  if (bytes.length < 4 || crcOf(bytes) !== 0) return null;
  const message = Buffer.from(bytes.slice(0, -2));
  const items = [];
  for (let next = message[0] === 0x98 ? 2 : 1; next < message.length; ) {
    const first = message[next];
    const size = first < 24 ? 0 : 1 << (first - 24);
    if (first > 26 || next + size >= message.length) return null;
    items.push(size === 0 ? first : message.readUIntBE(next + 1, size));
    next += 1 + size;
  }
  return items;
}

/** Encodes a number in its shortest CBOR form: one byte below 24, or else 1, 2 or 4 more. */
function encoded(item) {
  if (item < 24) return [item];
  const power = item > 0xffff ? 2 : item > 0xff ? 1 : 0;
  const bytes = Buffer.alloc(1 + 2 ** power, 24 + power);
  bytes.writeUIntBE(item, 1, 2 ** power);
  return [...bytes];
}

function say(items) {
  const bytes = [0x80 + items.length, ...items.flatMap(encoded)];
  const crc = crcOf(bytes);
  const frame = [0];
  let run = [];
  for (const byte of [...bytes, crc >> 8, crc & 255, 0]) {
    if (byte !== 0) run.push(byte);
    else {
      frame.push(run.length + 1, ...run);
      run = [];
    }
  }
  try {
    fs.writeSync(file, Buffer.from([...frame, 0]));
  } catch (error) {
    // A full port may accept data later, and every important message is retransmitted.
    if (error.code !== 'EAGAIN') lose();
  }
}

/** CRC-16/CCITT-FALSE. */
function crcOf(bytes) {
  let crc = 0xffff;
  for (const byte of bytes) {
    crc ^= byte << 8;
    for (let bit = 0; bit < 8; bit += 1) {
      crc = (crc & 0x8000 ? (crc << 1) ^ 0x1021 : crc << 1) & 0xffff;
    }
  }
  return crc;
}

function print(line) {
  process.stdout.write(`${line}\n`);
}

function lose() {
  fail(`${port} disappeared: its cable is unplugged, or the supervisor has no power`);
}

function fail(message) {
  process.stderr.write(`${message}\n`);
  process.exit(1);
}
