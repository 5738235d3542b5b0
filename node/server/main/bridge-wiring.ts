/** Connects the MQTT bridge to the runtime. Loaded only if a broker is configured. */

import { setTimeout as delay } from 'node:timers/promises';
import type { MqttConfig, PeerConfig } from '../../common/config/peer-config.ts';
import { MQTT_PASSWORD, readSecret } from '../../common/config/secret-file.ts';
import type { FlashMonitor } from '../../common/signals/flash-monitor.ts';
import { systemClock } from '../../common/system/system-clock.ts';
import type { Log } from '../../core/log-sink.ts';
import { MqttBridge } from '../mqtt/bridge.ts';
import { FAST_FAILOVER_LIMITS } from '../mqtt/limits.ts';
import { assignBridgeId, ChangeNumbering, treeSource } from '../mqtt/peer-bridge.ts';
import { ExitCode } from '../runtime/exit-codes.ts';
import type { PeerHooks } from '../runtime/peer-options.ts';
import type { PeerRuntime } from '../runtime/peer-runtime.ts';

/** How long an exit waits for the MQTT broker. On a timeout, the Last Will reports the exit. */
const BROKER_TIMEOUT_MS = 400;

export interface WiredBridge extends Pick<MqttBridge, 'report' | 'setFindings'> {
  readonly hooks: Required<Pick<PeerHooks, 'onRole' | 'onChange' | 'onBoards' | 'onTreeReplaced'>>;
  start(): Promise<void>;
  stop(exitCode: number): Promise<void>;
}

/** `runtime` is a getter, so that unusable MQTT settings are reported before the data is loaded. */
export function wireBridge(
  config: PeerConfig,
  mqtt: MqttConfig,
  log: Log,
  flash: FlashMonitor,
  runtime: () => PeerRuntime,
): WiredBridge {
  const password =
    mqtt.passwordFile === undefined ? undefined : readSecret(mqtt.passwordFile, MQTT_PASSWORD);
  const bridge = new MqttBridge({
    url: mqtt.url,
    tls: mqtt.tls,
    base: mqtt.topic,
    username: mqtt.username,
    password: password?.text,
    publishesAll: mqtt.publishesAll ?? config.skipAcl,
    selection: mqtt,
    publishesValues: mqtt.publishesValues,
    replayBytesMax: mqtt.replayBytesMax,
    homeAssistantPrefix: mqtt.homeAssistantPrefix,
    limits: mqtt.hasFastFailover ? FAST_FAILOVER_LIMITS : undefined,
    wearPercent: () => flash.wearPercent,
    sid: config.sid,
    log,
    source: {
      ...treeSource(() => runtime().replica.tree),
      restoredEpoch: () => runtime().peer.ensembleId?.restore && runtime().peer.ensembleId?.epoch,
    },
  });
  const numbering = new ChangeNumbering();
  return {
    hooks: {
      onRole: (role, _leader, epoch) => {
        bridge.setRole(role, epoch);
        if (role === 'leading') bridge.lead(epoch, runtime().replica.tree.lastZxid);
        else bridge.stopLeading();
        assignBridgeId(runtime().leaderService);
      },
      onChange: (...change) => bridge.observe(numbering.change(...change)),
      onBoards: (view) => bridge.updateBoards(view, runtime().memberList?.reconfigured?.isMember),
      onTreeReplaced: () => bridge.restart(runtime().replica.tree.lastZxid),
    },
    report: () => bridge.report(),
    setFindings: (findings) => bridge.setFindings(findings),
    start: async () => {
      await addMqttRequests(bridge, runtime(), log);
      await addCatchUp(bridge, runtime(), log);
      await addLockTopics(bridge, runtime());
      bridge.restart(runtime().replica.tree.lastZxid);
      bridge.start();
    },
    stop: (exitCode) => stopBridge(bridge, exitCode),
  };
}

async function addMqttRequests(bridge: MqttBridge, runtime: PeerRuntime, log: Log): Promise<void> {
  const { mqtt } = runtime.config;
  if (mqtt?.writes === undefined) return;
  const { RequestService } = await import('../mqtt/requests/request-service.ts');
  const clients = await runtime.openInProcessClients();
  const newLink = bridge.newExtraLink;
  const { writes } = mqtt;
  bridge.requests = new RequestService({ mqtt, writes, runtime, clients, newLink, log });
}

async function addCatchUp(bridge: MqttBridge, runtime: PeerRuntime, log: Log): Promise<void> {
  const { mqtt } = runtime.config;
  if (!mqtt?.servesCatchUp) return;
  const { CatchUpService } = await import('../mqtt/catch-up/catch-up-service.ts');
  bridge.startCatchUp = () =>
    new CatchUpService({
      base: mqtt.topic,
      newLink: bridge.newExtraLink,
      history: () => bridge.publishedHistory(),
      tree: () => runtime.replica.tree,
      timers: systemClock,
      log,
      onDropped: () => runtime.clients.limitRefusals.record('mqttRequests', {}),
    });
}

async function addLockTopics(bridge: MqttBridge, runtime: PeerRuntime): Promise<void> {
  if (!runtime.config.mqtt?.publishesLocks) return;
  const { LockTopics } = await import('../mqtt/lock-topics.ts');
  bridge.newLockTopics = (options) => new LockTopics(options, () => runtime.replica.tree);
}

async function stopBridge(bridge: MqttBridge, exitCode: number): Promise<void> {
  const reason = exitCode === ExitCode.ok ? undefined : `halted with exit code ${exitCode}`;
  await Promise.race([bridge.stop(reason), delay(BROKER_TIMEOUT_MS, undefined, { ref: false })]);
}
