/** What the registry answers, as JSON. The page reads the same types. */

/** /ISoS, an ISystem, a CES or a service. Below the depth that was asked for it has only a path. */
export interface RegistryElement {
  readonly path: string;
  readonly data?: unknown;
  readonly children?: RegistryElement[];
  readonly instances?: Instance[];
  /** An ISystem without a CES, or a CES without a service. */
  readonly incomplete?: true;
  /** An ACL keeps the caller from reading it. */
  readonly hidden?: true;
}

export interface Instance {
  readonly id: string;
  /** Null if the znode is hidden or holds no ServiceInstance. */
  readonly endpoint: string | null;
  /** Curator or Spring has taken it out of service. */
  readonly enabled?: false;
  /** The further fields of its registration, and Curator's `payload`. */
  readonly data?: unknown;
  readonly hidden?: true;
}

/** The new state of one znode. */
export interface RegistryChange {
  readonly path: string;
  readonly gone?: true;
  readonly hidden?: true;
  readonly data?: unknown;
  readonly instance?: Instance;
}
