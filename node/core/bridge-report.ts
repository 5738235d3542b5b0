/** The state of one server's MQTT bridge, as `picket status` and the metrics show it. */

/** The metric `mqtt_bridge_state` reports the index in this list, so add new states at the end. */
export const BRIDGE_STATES = [
  'publishing',
  /** Connected, but another server is the leader and publishes. */
  'standby',
  'resyncing',
  'connecting',
  /** Connected, but not publishing changes. */
  'paused',
  'disconnected',
] as const;

export interface BridgeReport {
  readonly state: (typeof BRIDGE_STATES)[number];
  /** The problem that needs an operator's attention, or empty. Never contains a znode path. */
  readonly reason: string;
  /** Number of buffered committed changes not yet published; null if unknown. */
  readonly lag: number | null;
  readonly resyncs: number;
  /** Absent without `picket.mqtt.writable`. */
  readonly requests?: RequestsReport;
}

/** Counts of messages on the topics `set/…` and `request/…` since the server started. */
export interface RequestCounts {
  received: number;
  refused: number;
  /** Requests refused because they exceeded a limit. They are also counted in `refused`. */
  throttled: number;
  /** Values on `set/…` that a later value replaced before they were written. */
  superseded: number;
  droppedReplies: number;
}

export interface RequestsReport extends Readonly<RequestCounts> {
  readonly isListening: boolean;
}

export function* bridgeGauges(
  report: BridgeReport | undefined,
): Generator<[name: string, value: number]> {
  if (report === undefined) return;
  yield ['mqtt_bridge_state', BRIDGE_STATES.indexOf(report.state)];
  yield ['mqtt_bridge_healthy', report.reason === '' ? 1 : 0];
  if (report.lag !== null) yield ['mqtt_bridge_lag', report.lag];
  yield ['mqtt_bridge_resyncs', report.resyncs];
  const { requests } = report;
  if (requests === undefined) return;
  yield ['mqtt_requests_listening', requests.isListening ? 1 : 0];
  yield ['mqtt_requests_received', requests.received];
  yield ['mqtt_requests_refused', requests.refused];
  yield ['mqtt_requests_throttled', requests.throttled];
  yield ['mqtt_requests_superseded', requests.superseded];
  yield ['mqtt_replies_dropped', requests.droppedReplies];
}
