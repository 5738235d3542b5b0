/**
 * The features that a CONNECT requests: the protocol version, and the QoS and retain flag of the
 * last will. Only a failed login shows what the broker lacks, so every reconnect starts with all
 * features and drops them one by one. This also works if the broker has been replaced.
 */
import type { ConnectionEnd } from './broker-connection.ts';
import type { ProtocolVersion } from './broker-link.ts';
import { ReasonCode } from './reason-codes.ts';

export interface ConnectFeatures {
  readonly protocolVersion: ProtocolVersion;
  readonly willQos: 0 | 1;
  readonly isWillRetained: boolean;
  /** The fallback to MQTT 3.1.1 followed a close without a reason code, possibly an outage. */
  readonly isGuess: boolean;
}

export const ALL_FEATURES: ConnectFeatures = {
  protocolVersion: 5,
  willQos: 1,
  isWillRetained: true,
  isGuess: false,
};

const NOT_UNDERSTOOD: readonly number[] = [
  ReasonCode.unsupportedVersion,
  ReasonCode.malformedPacket,
  ReasonCode.protocolError,
];
/**
 * The error codes with which a broker may have rejected the CONNECT by closing the connection.
 * Other socket, DNS and TLS errors occur before the broker sees the CONNECT.
 */
const CLOSED_BY_PEER: readonly unknown[] = [undefined, 'ECONNRESET', 'EPIPE'];

/** The features to try immediately after a failed login; undefined if fewer would not help. */
export function reduceFeatures(
  features: ConnectFeatures,
  end: ConnectionEnd,
): ConnectFeatures | undefined {
  const { reasonCode, errorCode } = end;
  if (features.protocolVersion === 4) return undefined;
  if (reasonCode === ReasonCode.qosNotSupported && features.willQos === 1) {
    return { ...features, willQos: 0 };
  }
  if (reasonCode === ReasonCode.retainNotSupported && features.isWillRetained) {
    return { ...features, isWillRetained: false };
  }
  if (isMqtt5Response(end) || !CLOSED_BY_PEER.includes(errorCode)) return undefined;
  return { ...features, protocolVersion: 4, isGuess: reasonCode === undefined };
}

/** Whether the broker understood an MQTT 5 login, although it refused it. */
export function isMqtt5Response({ reasonCode = 0 }: ConnectionEnd): boolean {
  return reasonCode >= ReasonCode.unspecified && !NOT_UNDERSTOOD.includes(reasonCode);
}
