/** What the broker's reason codes (MQTT 5, section 2.4) mean for the bridge. */
import type { ConnectionLoss } from './broker-link.ts';

export const ReasonCode = {
  /** The lowest MQTT 5 failure code. Lower codes in a CONNACK are MQTT 3.1.1 return codes. */
  unspecified: 0x80,
  malformedPacket: 0x81,
  protocolError: 0x82,
  unsupportedVersion: 0x84,
  badPassword: 0x86,
  notAuthorized: 0x87,
  shuttingDown: 0x8b,
  keepaliveTimeout: 0x8d,
  sessionTakenOver: 0x8e,
  topicInvalid: 0x90,
  packetTooLarge: 0x95,
  administrativeAction: 0x98,
  payloadInvalid: 0x99,
  retainNotSupported: 0x9a,
  qosNotSupported: 0x9b,
  useAnotherServer: 0x9c,
  serverMoved: 0x9d,
  maximumConnectTime: 0xa0,
} as const;

type Codes = readonly (number | undefined)[];

/** 4 and 5 are the MQTT 3.1.1 return codes for a bad password and for missing authorization. */
const LOGIN_REFUSED: Codes = [4, 5, ReasonCode.badPassword, ReasonCode.notAuthorized];
const FINAL_REFUSALS: Codes = [
  ReasonCode.notAuthorized,
  ReasonCode.topicInvalid,
  ReasonCode.payloadInvalid,
];
const MOVED: Codes = [ReasonCode.useAnotherServer, ReasonCode.serverMoved];
const UNRELATED_TO_PACKETS: Codes = [
  ReasonCode.shuttingDown,
  ReasonCode.keepaliveTimeout,
  ReasonCode.sessionTakenOver,
  ReasonCode.administrativeAction,
  ReasonCode.maximumConnectTime,
  ...MOVED,
];

/** Whether the broker would refuse the same message again. */
export function isFinalRefusal(pubackCode: number): boolean {
  return FINAL_REFUSALS.includes(pubackCode);
}

export function mayBeCausedByPacket(loss: ConnectionLoss | undefined): boolean {
  return !UNRELATED_TO_PACKETS.includes(loss?.reasonCode);
}

/** Whether another client may have taken over the client id. Some brokers send no reason code. */
export function mayBeClientIdConflict(loss: ConnectionLoss | undefined): boolean {
  const { reasonCode = ReasonCode.sessionTakenOver, isTimeout = false } = loss ?? {};
  return reasonCode === ReasonCode.sessionTakenOver && !isTimeout && !loss?.mayBeFailover;
}

export function remedyFor(code: number, isLoggedIn: boolean): string | undefined {
  if (!isLoggedIn && LOGIN_REFUSED.includes(code)) {
    return 'check picket.mqtt.username and picket.mqtt.passwordFile';
  }
  if (MOVED.includes(code)) return 'change picket.mqtt.url';
  if (code === ReasonCode.notAuthorized) return "check the broker's ACL";
  if (code === ReasonCode.sessionTakenOver) return 'another client uses the same client id';
  if (code === ReasonCode.packetTooLarge) return 'raise its limit (mosquitto: max_packet_size)';
  return undefined;
}
