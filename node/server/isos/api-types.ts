/** JSON response types of the service registry, shared with the web UI. */

/**
 * /ISoS, a system, a CES (service group) or a service. A request with `?depth=N` returns N levels
 * in full; the elements of the next level have only `path`.
 */
export interface RegistryElement {
  readonly path: string;
  readonly data?: unknown;
  readonly children?: RegistryElement[];
  readonly instances?: Instance[];
  /** A system without a CES, or a CES without a service. */
  readonly incomplete?: true;
  /** An ACL denies the caller read access. */
  readonly hidden?: true;
}

export interface Instance {
  readonly id: string;
  /** Null if the znode is hidden or does not contain a ServiceInstance. */
  readonly endpoint: string | null;
  /** Set if Curator or Spring marked it out of service. */
  readonly enabled?: false;
  /** The extra fields of its registration, and Curator's `payload`. */
  readonly data?: unknown;
  readonly hidden?: true;
  /** Only in the web UI's stream. */
  readonly details?: InstanceDetails;
}

export interface InstanceDetails {
  readonly createdAtMs: number;
  /** The session that owns the znode; null if it is not ephemeral. */
  readonly session: string | null;
  /** The timeout of that session. For a lease (see `isLease`), this is its TTL. */
  readonly timeoutMs: number | null;
  /** True if the instance was registered over HTTP, and not by a ZooKeeper client. */
  readonly isLease: boolean;
}

/** The new state of one znode. */
export interface RegistryChange {
  readonly path: string;
  /** JSON key that marks a deleted znode. */
  readonly gone?: true;
  readonly hidden?: true;
  readonly data?: unknown;
  readonly instance?: Instance;
}
