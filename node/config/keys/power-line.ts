/** What a line `picket.power.N` says: which device switches the power of server N, and where. */

/**
 * nc: the board has power through the contact that is closed while the relay rests (normally
 * closed), no: through the one that is open then.
 */
export type Contact = 'nc' | 'no';

export interface SupervisorLine {
  readonly driver: 'supervisor';
  /** As on the supervisor's terminals, from 1. */
  readonly board: number;
}

export interface UsbRelayLine {
  readonly driver: 'lcus' | 'devantech';
  readonly port: string;
  /** From 1. */
  readonly relay: number;
  readonly contact: Contact;
}

export interface NumatoLine {
  readonly driver: 'numato';
  readonly port: string;
  /** As the device calls it: `0`, `A` or, with 64 relays, `07`. */
  readonly relay: string;
  readonly contact: Contact;
}

/** The way to a device in the network: over a broker where there is a topic, else to itself. */
export interface NetworkAccess {
  /** Of the broker or of the device, without credentials. */
  readonly url: string;
  readonly topic: string | undefined;
  readonly username: string | undefined;
  /** The file whose first line is the password. */
  readonly passwordFile: string | undefined;
}

export interface TasmotaLine {
  readonly driver: 'tasmota';
  readonly access: NetworkAccess;
  /** From 1. */
  readonly relay: number;
  readonly contact: Contact;
}

export interface ShellyLine {
  readonly driver: 'shelly';
  readonly access: NetworkAccess;
  /** From 0. */
  readonly relay: number;
  readonly contact: Contact;
  /** 1, or 2 for that and all later ones. */
  readonly generation: number;
}

export type PowerLine = SupervisorLine | UsbRelayLine | NumatoLine | TasmotaLine | ShellyLine;
