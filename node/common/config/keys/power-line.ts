/** A parsed `picket.power.N` line: the device that switches the power of server N. */
import type { TlsConfig } from './tls-keys.ts';

/** The relay contact that powers the board: normally closed (`nc`) or normally open (`no`). */
export type Contact = 'nc' | 'no';

export interface SupervisorSwitchConfig {
  readonly driver: 'supervisor';
  /** The terminal number on the supervisor, starting at 1. */
  readonly board: number;
}

export interface UsbRelayConfig {
  readonly driver: 'lcus' | 'devantech';
  readonly port: string;
  /** Starts at 1. */
  readonly relay: number;
  readonly contact: Contact;
}

export interface NumatoConfig {
  readonly driver: 'numato';
  readonly port: string;
  /** The device's own relay name: `0`, `A` or, with 64 relays, `07`. */
  readonly relay: string;
  readonly contact: Contact;
}

/** How to reach a network device: through a broker if there is a topic, otherwise directly. */
export interface NetworkAccess {
  /** The URL of the broker or the device, without credentials. */
  readonly url: string;
  readonly topic: string | undefined;
  readonly username: string | undefined;
  /** The file whose first line is the password. */
  readonly passwordFile: string | undefined;
  /** The TLS settings of picket.mqtt, if `url` is that broker. */
  readonly tls?: TlsConfig;
}

export interface TasmotaConfig {
  readonly driver: 'tasmota';
  readonly access: NetworkAccess;
  /** Starts at 1. */
  readonly relay: number;
  readonly contact: Contact;
}

export interface ShellyConfig {
  readonly driver: 'shelly';
  readonly access: NetworkAccess;
  /** Starts at 0. */
  readonly relay: number;
  readonly contact: Contact;
  /** Generations 2 and later share one protocol. */
  readonly generation: number;
}

export type PowerSwitchConfig =
  | SupervisorSwitchConfig
  | UsbRelayConfig
  | NumatoConfig
  | TasmotaConfig
  | ShellyConfig;
