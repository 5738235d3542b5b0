/**
 * An identity probe (election-identity.ts) in which two servers also exchange their ensembles.
 * Votes cannot serve that purpose: servers with a leader send none, and a server ignores a sender
 * whose id now belongs to another board.
 *
 *   caller → the probe      callee → its incarnation      caller → report      callee → report
 *
 * Each is one line. ZooKeeper never sends a report. With a cluster key, a report has an HMAC that
 * covers both incarnations, so it cannot be replayed to another process. The callee signs only for
 * a caller that has proved the key, so that connecting to a server reveals nothing derived from it.
 */
import { createHmac, timingSafeEqual } from 'node:crypto';
import {
  decodeEnsembleReport,
  type EnsembleReport,
  encodeEnsembleReport,
  type RepairResponse,
} from '../../../common/jute/ensemble-report.ts';
import { encodeProbe } from '../../../common/jute/initial-message.ts';
import { acceptedKeys, type ClusterKey } from '../../../core/boards/key-forms.ts';
import type { Timers } from '../../../core/clock.ts';
import { ENSEMBLE_ID_DIGITS } from '../../../core/zab/identity.ts';
import type { Network, Socket } from '../network.ts';
import type { NetAddress } from '../sockets.ts';
import { encodeProbeResponse, maskIncarnation } from './election-identity.ts';
import { Refusal } from './security/refusals.ts';

export interface EnsembleProbeOptions {
  readonly sid: number;
  readonly boot: string;
  readonly peers: ReadonlyMap<number, NetAddress>;
  readonly clusterKey: ClusterKey | undefined;
  readonly timeoutMs: number;
  readonly network: Network;
  readonly timers: Timers;
  /** This server's report for server `to`; null while it has no settled ensemble id. */
  readonly reportFor: (to: number) => EnsembleReport | null;
  /** Receives the authenticated report of a caller, which need not be a member. */
  readonly onCaller: (report: EnsembleReport) => void;
  /** Responds to an authenticated caller whose data is damaged. */
  readonly onRepairRequest?: (report: EnsembleReport, done: (it: RepairResponse) => void) => void;
}

/** `isRefused`: something answers at the address, but the TLS or SASL handshake has failed. */
type Done = (report: EnsembleReport | null, isRefused?: boolean) => void;

const CHARS_MAX = 2048;
/** A response to a request for repair has the members, of up to 16 KiB. */
const RESPONSE_CHARS_MAX = 32_768;
const CALLERS_MAX = 64;
const NO_ID = { id: '0'.repeat(ENSEMBLE_ID_DIGITS), isSettled: false, epoch: 0 };

export class EnsembleProbe {
  private readonly options: EnsembleProbeOptions;
  private readonly callers = new Set<Socket>();
  private readonly calls = new Set<Socket>();

  constructor(options: EnsembleProbeOptions) {
    this.options = options;
  }

  /**
   * Asks the member `sid` at its configured address. `done` gets its authenticated report, or null.
   */
  ask(sid: number, done: (report: EnsembleReport | null) => void): void {
    this.call(sid, this.options.reportFor(sid), done);
  }

  /** Asks where a member expects this server. It needs neither an open port nor an ensemble id. */
  askStoredHost(to: number, done: (stored: EnsembleReport['stored']) => void): void {
    this.askStranger(to, undefined, (report) => done(report?.stored));
  }

  /** Asks without naming this server's ensemble, so the callee takes no note of the call. */
  askStranger(to: number, address: NetAddress | undefined, done: Done): void {
    const { sid: from, boot } = this.options;
    const state = { ensemble: NO_ID, isServing: false, hasServed: false, listsReceiver: true };
    this.call(to, { from, to, boot, ...state }, done, address);
  }

  /** Like `ask`, with more fields in this server's report. */
  askWith(sid: number, fields: Partial<EnsembleReport>, done: Done, address?: NetAddress): void {
    const own = this.options.reportFor(sid);
    this.call(sid, own && { ...own, ...fields }, done, address);
  }

  /** Like `ask`, for a server with damaged data. It may know more addresses than `peers` has. */
  askForRepair(
    sid: number,
    address: NetAddress,
    done: (report: EnsembleReport | null) => void,
  ): void {
    this.askWith(sid, { needsRepair: true }, done, address);
  }

  private call(
    sid: number,
    own: EnsembleReport | null,
    done: Done,
    address = this.options.peers.get(sid),
  ): void {
    const { network, clusterKey } = this.options;
    if (address === undefined || own === null) return done(null);
    const socket = network.connect({ ...address, sid });
    let calleeBoot: string | undefined;
    let result: EnsembleReport | null = null;
    socket.once('connect', () => socket.write(encodeProbe('ensemble')));
    let isRefused = false;
    socket.on('error', (error) => {
      isRefused = error instanceof Refusal;
    });
    socket.on('close', () => done(result, isRefused));
    this.readLines(socket, this.calls, own.needsRepair ? RESPONSE_CHARS_MAX : CHARS_MAX, (line) => {
      if (calleeBoot === undefined) {
        calleeBoot = line;
        socket.write(seal(own, calleeBoot, clusterKey?.first));
        return;
      }
      const { report, isAuthentic } = this.open(line, this.options.boot);
      if (isAuthentic && report?.from === sid && report.ensemble.isSettled) result = report;
      socket.destroy();
    });
  }

  /**
   * Takes over a connection whose initial message was an ensemble probe. A stranger is answered,
   * because it may be a former member that must learn of a recovery. Only a key makes it believed.
   */
  answer(socket: Socket, isStranger = false): void {
    const { reportFor, onCaller, onRepairRequest } = this.options;
    const boot = isStranger ? maskIncarnation(this.options.boot) : this.options.boot;
    const [oldest] = this.callers;
    if (oldest !== undefined && this.callers.size >= CALLERS_MAX) {
      this.callers.delete(oldest);
      oldest.destroy();
    }
    let isAnswered = false;
    this.readLines(socket, this.callers, CHARS_MAX, (line) => {
      if (isAnswered) return;
      isAnswered = true;
      const { report, key, ...opened } = this.open(line, boot);
      const isAuthentic = isStranger ? key !== undefined : opened.isAuthentic;
      const respond = (repair?: RepairResponse): void => {
        if (socket.destroyed) return;
        const own = report && reportFor(report.from);
        if (report !== null && own !== null)
          socket.write(seal({ ...own, boot, ...(repair && { repair }) }, report.boot, key));
        socket.end();
      };
      if (report?.needsRepair && isAuthentic && onRepairRequest) onRepairRequest(report, respond);
      else respond();
      if (report?.ensemble.isSettled && isAuthentic) onCaller(report);
    });
    socket.write(encodeProbeResponse(boot));
    socket.resume();
  }

  close(): void {
    for (const socket of [...this.callers, ...this.calls]) socket.destroy();
  }

  private readLines(
    socket: Socket,
    open: Set<Socket>,
    charsMax: number,
    onLine: (line: string) => void,
  ): void {
    const { timers, timeoutMs } = this.options;
    const cancelDeadline = timers.after(timeoutMs, () => socket.destroy());
    let pending = '';
    let charCount = 0;
    open.add(socket);
    socket.on('error', () => undefined);
    socket.on('close', () => {
      cancelDeadline();
      open.delete(socket);
    });
    socket.on('data', (chunk) => {
      charCount += chunk.length;
      if (charCount > charsMax) return void socket.destroy();
      const lines = (pending + chunk.toString('latin1')).split('\n');
      pending = lines.pop() ?? '';
      for (const line of lines) if (!socket.destroyed) onLine(line);
    });
  }

  /** `key` is the key with which the sender has signed. */
  private open(
    line: string,
    boot: string,
  ): {
    report: EnsembleReport | null;
    isAuthentic: boolean;
    key: Uint8Array | undefined;
  } {
    const { sid, clusterKey } = this.options;
    const [body = '', macText = ''] = line.split(' ');
    const mac = Buffer.from(macText, 'base64');
    const key = (clusterKey === undefined ? [] : acceptedKeys(clusterKey)).find((it) => {
      const expected = sign(body, boot, it);
      return mac.length === expected.length && timingSafeEqual(mac, expected);
    });
    const report = decodeEnsembleReport(Buffer.from(body, 'base64'));
    const isAuthentic = clusterKey === undefined || key !== undefined;
    return { report: report?.to === sid ? report : null, isAuthentic, key };
  }
}

function seal(report: EnsembleReport, receiverBoot: string, key: Uint8Array | undefined): Buffer {
  const body = Buffer.from(encodeEnsembleReport(report)).toString('base64');
  const mac = key === undefined ? '' : sign(body, receiverBoot, key).toString('base64');
  return Buffer.from(`${body} ${mac}\n`, 'latin1');
}

function sign(body: string, receiverBoot: string, key: Uint8Array): Buffer {
  return createHmac('sha256', key).update(`picket ensemble probe ${receiverBoot} ${body}`).digest();
}
