/** Errors that the client's promises reject with: ZooKeeper's codes, names and messages. */
import type { Refusal } from '../../common/jute/refusal.ts';
import { ErrorCode } from '../../core/request/error-code.ts';
import {
  isSequentialMode,
  isTtlMode,
  type MultiOp,
  type Request,
} from '../../core/request/requests.ts';
import { isTtl } from '../../core/tree/owner.ts';
import { PATH_LENGTH_MAX } from '../../core/tree/path.ts';
import { SEQUENCE_END, SEQUENCE_REFUSAL } from '../../core/tree/sequence-counter.ts';
import type { TxnResult } from '../../core/tree/txn-result.ts';

/** The default name and message are the capitalized `ErrorCode` key. These maps override them. */
const NAMES = new Map<number, string>([
  [ErrorCode.invalidAcl, 'InvalidACL'],
  [ErrorCode.apiError, 'APIError'],
]);
const MESSAGES = new Map<number, string>([
  [ErrorCode.notEmpty, 'Directory not empty'],
  [ErrorCode.sessionExpired, 'Session expired'],
  [ErrorCode.sessionMoved, 'Session moved'],
  [ErrorCode.notReadOnly, 'Not a read-only call'],
  [ErrorCode.noWatcher, 'No such watcher'],
  [ErrorCode.reconfigDisabled, 'Reconfig is disabled'],
  [ErrorCode.sessionClosedRequireSaslAuth, 'Session closed because client failed to authenticate'],
  [ErrorCode.throttledOp, 'Op throttled due to high load'],
  [ErrorCode.quotaExceeded, 'Quota has exceeded'],
  [ErrorCode.ephemeralOnLocalSession, 'Ephemeral node on local session'],
]);
for (const [key, code] of Object.entries(ErrorCode)) {
  if (!NAMES.has(code)) NAMES.set(code, key.charAt(0).toUpperCase() + key.slice(1));
}

export class ZooKeeperError extends Error {
  /** One of `ErrorCode`, or a code unknown to this version. */
  readonly code: number;
  /** The path of the request, as the caller gave it. */
  readonly path: string | undefined;

  constructor(code: number, path?: string, options?: ErrorOptions) {
    const pathSuffix = path === undefined ? '' : ` for ${path}`;
    super(`KeeperErrorCode = ${MESSAGES.get(code) ?? errorName(code)}${pathSuffix}`, options);
    this.name = errorName(code);
    this.code = code;
    this.path = path;
  }
}

/** A ConnectionLoss caused by TLS. The message is one line with the server and the remedy. */
export class TlsError extends ZooKeeperError {
  constructor(message: string, options?: ErrorOptions) {
    super(ErrorCode.connectionLoss, undefined, options);
    this.message = message;
  }
}

/** A ConnectionLoss of a write that has not taken effect, and never will. */
export class NotAppliedError extends ZooKeeperError {
  /** A later write has been applied, so resending this one would break their order. */
  readonly isOvertaken: boolean;

  constructor(path: string | undefined, isOvertaken: boolean) {
    super(ErrorCode.connectionLoss, path);
    this.isOvertaken = isOvertaken;
  }
}

/** An AuthFailed with a one-line explanation. */
export class LoginError extends ZooKeeperError {
  constructor(message: string, code: ErrorCode = ErrorCode.authFailed) {
    super(code);
    this.message = message;
  }
}

/** The NoAuth of a closed ensemble. Its remedies hold for the library and for every command. */
export class RefusedError extends LoginError {
  constructor(server: string | undefined, refusal: Refusal) {
    super(`${server} ${explainAdmission(refusal)}`, ErrorCode.noAuth);
  }
}

/** The server demands a login that the client has not tried. */
export class LoginRequiredError extends LoginError {
  constructor(server: string | undefined) {
    super(`${server} requires a login`);
  }
}

/** `NoNode`, `BadVersion` …; `Unknown error N` for a code that is not in the table. */
export function errorName(code: number): string {
  return NAMES.get(code) ?? `Unknown error ${code}`;
}

export function hasCode(error: unknown, code: ErrorCode): error is ZooKeeperError {
  return error instanceof ZooKeeperError && error.code === code;
}

/** A reply has only a code, but a valid sequential create has just one reason for BadArguments. */
export function explainRefusal(
  code: number,
  request: Request | MultiOp | undefined,
): ErrorOptions | undefined {
  if (code !== ErrorCode.badArguments || request === undefined || !('flags' in request)) return;
  const { path, flags, ttlMs } = request;
  const isValid =
    `${path}${SEQUENCE_END}`.length <= PATH_LENGTH_MAX && (!isTtlMode(flags) || isTtl(ttlMs));
  return isValid && isSequentialMode(flags) ? { cause: new Error(SEQUENCE_REFUSAL) } : undefined;
}

/** The error of a failed multi: the operation that failed, and the server's result for each. */
export class MultiError extends ZooKeeperError {
  readonly index: number;
  /** The codes are 0 before `index`, the error at `index`, and RuntimeInconsistency after it. */
  readonly results: readonly TxnResult[];

  constructor(
    code: number,
    path: string | undefined,
    index: number,
    results: TxnResult[],
    options?: ErrorOptions,
  ) {
    super(code, path, options);
    this.index = index;
    this.results = results;
  }

  /** Undefined when every operation succeeded. */
  static of(ops: readonly MultiOp[], results: TxnResult[]): MultiError | undefined {
    const isFailure = (code: number) => code !== 0 && code !== ErrorCode.runtimeInconsistency;
    let index = results.findIndex(({ err }) => isFailure(err));
    if (index === -1) index = results.findIndex(({ err }) => err !== 0);
    const result = results[index];
    if (result === undefined) return undefined;
    const op = ops[index];
    return new MultiError(result.err, op?.path, index, results, explainRefusal(result.err, op));
  }
}

function explainAdmission({ address, requiresLogin, hasLogin }: Refusal): string {
  const rejection = 'does not accept this login; check the user name and password';
  if (requiresLogin) {
    if (hasLogin) return rejection;
    const remedy = 'set PICKET_SASL_FILE to a file with NAME:PASSWORD. To add a user';
    return `requires a login; ${remedy}, run on any board: sudo picket user add NAME`;
  }
  // Most systems connect from a temporary IPv6 address, which changes daily within its /64.
  const network = /^(?!fe80)(?:\w+:){4}/.exec(address)?.[0];
  const note = network === undefined ? '' : ` (if its address changes, allow ${network}:/64)`;
  const problem = hasLogin ? `${rejection}. Without one, it refuses` : 'does not admit';
  const remedy = `To admit it${note}, run on any board: sudo picket allow ${address}`;
  return `${problem} this machine, ${address}. ${remedy}`;
}
