/**
 * Prepares a `reconfig` request. ZooKeeper's checks come first, in its order, which ends with the
 * ACL. Picket's stricter rules apply only to a client with permission, so they cannot hide NoAuth.
 */
import { Perms } from '../tree/acl/acl.ts';
import { CONFIG_PATH } from '../tree/special-znodes.ts';
import type { SingleTxn } from '../tree/txn.ts';
import { encodeUtf8 } from '../tree/utf8.ts';
import { changeMembership, LimitProblem } from '../zab/membership/change-membership.ts';
import { toConfiguration } from '../zab/membership/configuration.ts';
import { MembershipProblem } from '../zab/membership/parse-membership.ts';
import { ErrorCode } from './error-code.ts';
import { OpCode } from './op-code.ts';
import { viewOf } from './overlay.ts';
import { errorTxn, type PrepareScope } from './prepare-scope.ts';
import type { ReconfigRequest } from './requests.ts';

export function prepareReconfig(scope: PrepareScope, request: ReconfigRequest): SingleTxn {
  const { overlay, context, options } = scope;
  if (options.reconfig === undefined) return errorTxn(ErrorCode.reconfigDisabled);
  if (context.sessionError !== ErrorCode.ok) return errorTxn(context.sessionError);
  const { state, onRefused } = options.reconfig;
  if (state === null) return errorTxn(ErrorCode.unimplemented);
  const { committed, pending, visibleVersion } = state.configurations;
  if (pending !== null || scope.reconfigZxid > committed.configVersion) {
    return errorTxn(ErrorCode.reconfigInProgress);
  }
  if (![-1, committed.configVersion, visibleVersion].includes(request.configVersion)) {
    return errorTxn(ErrorCode.badVersion);
  }
  const node = overlay.get(CONFIG_PATH);
  if (node === null) return errorTxn(ErrorCode.noNode);
  const isAllowed = scope.isAllowed(node.acl, Perms.write);
  const refuse = (code: ErrorCode, reason: string): SingleTxn => {
    // A reason can quote the request, and the web UI shows it to everyone.
    if (isAllowed) onRefused(reason);
    return errorTxn(code);
  };
  const membership = changeMembership(committed, request, context.zxid, options.reconfig);
  if (membership instanceof LimitProblem && !isAllowed) return errorTxn(ErrorCode.noAuth);
  if (membership instanceof MembershipProblem) {
    const code = membership.isMarshallingError
      ? ErrorCode.marshallingError
      : ErrorCode.badArguments;
    return refuse(code, membership.reason);
  }
  const { text, verifier } = toConfiguration(membership);
  const voterWithoutReconfig = state.findVoterWithoutReconfig(verifier);
  if (voterWithoutReconfig !== undefined && isAllowed) {
    const remedy = 'upgrade it if necessary, and set reconfigEnabled=true there';
    const reason = `server ${voterWithoutReconfig} does not support reconfiguration`;
    return refuse(ErrorCode.badArguments, `${reason}; ${remedy}`);
  }
  if (!state.isQuorumSynced(verifier)) {
    const reason = 'the leader and its synchronized followers are not a quorum of the new voters';
    return refuse(ErrorCode.newConfigNoQuorum, `${reason}; start the new servers first`);
  }
  if (!isAllowed) return errorTxn(ErrorCode.noAuth);
  const data = encodeUtf8(text);
  overlay.set(context.zxid, CONFIG_PATH, viewOf(node, -1, data.length));
  scope.reconfigZxid = context.zxid;
  return { type: OpCode.reconfig, path: CONFIG_PATH, data, version: -1 };
}
