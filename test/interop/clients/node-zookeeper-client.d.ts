/**
 * The parts of node-zookeeper-client that the interop tests use. It ships no types, and those from
 * DefinitelyTyped lack session resumption, listSubTreeBFS and the predefined ACLs.
 */
declare module 'node-zookeeper-client' {
  import type { EventEmitter } from 'node:events';

  type Done<T extends unknown[]> = (error: Exception | null | undefined, ...values: T) => void;
  type Watcher = (event: Event) => void;
  /** Data, ACL and create mode in any order, told apart by their types. */
  type CreateArgument = Buffer | ACL[] | number;

  export class Id {
    readonly scheme: string;
    readonly id: string;
    constructor(scheme: string, id: string);
  }

  export class ACL {
    static readonly OPEN_ACL_UNSAFE: ACL[];
    static readonly CREATOR_ALL_ACL: ACL[];
    static readonly READ_ACL_UNSAFE: ACL[];
    readonly permission: number;
    readonly id: Id;
    constructor(permission: number, id: Id);
  }

  export const Permission: { readonly READ: number; readonly WRITE: number; readonly ALL: number };

  export const CreateMode: {
    readonly PERSISTENT: number;
    readonly PERSISTENT_SEQUENTIAL: number;
    readonly EPHEMERAL: number;
    readonly EPHEMERAL_SEQUENTIAL: number;
  };

  export class Event {
    static readonly NODE_CREATED: number;
    static readonly NODE_DELETED: number;
    static readonly NODE_DATA_CHANGED: number;
    static readonly NODE_CHILDREN_CHANGED: number;
    getType(): number;
    getName(): string;
    getPath(): string;
  }

  export class Exception extends Error {
    static readonly CONNECTION_LOSS: number;
    static readonly NO_NODE: number;
    static readonly NO_AUTH: number;
    static readonly BAD_VERSION: number;
    static readonly NO_CHILDREN_FOR_EPHEMERALS: number;
    static readonly NODE_EXISTS: number;
    static readonly NOT_EMPTY: number;
    static readonly INVALID_ACL: number;
    getCode(): number;
  }

  export interface State {
    getName(): string;
  }

  export interface Stat {
    readonly czxid: Buffer;
    readonly mzxid: Buffer;
    readonly version: number;
    readonly cversion: number;
    readonly aversion: number;
    readonly ephemeralOwner: Buffer;
    readonly dataLength: number;
    readonly numChildren: number;
  }

  export interface Transaction {
    create(path: string, ...more: CreateArgument[]): this;
    setData(path: string, data: Buffer, version?: number): this;
    check(path: string, version?: number): this;
    remove(path: string, version?: number): this;
    commit(done: Done<[results: unknown[]]>): void;
  }

  export interface Client extends EventEmitter {
    connect(): void;
    close(): void;
    getState(): State;
    getSessionId(): Buffer;
    getSessionPassword(): Buffer;
    getSessionTimeout(): number;
    addAuthInfo(scheme: string, auth: Buffer): void;
    create(path: string, ...rest: [...CreateArgument[], Done<[path: string]>]): void;
    mkdirp(path: string, ...rest: [...CreateArgument[], Done<[path: string]>]): void;
    remove(path: string, version: number, done: Done<[]>): void;
    removeRecursive(path: string, version: number, done: Done<[]>): void;
    exists(path: string, watcher: Watcher | undefined, done: Done<[Stat | null]>): void;
    getData(
      path: string,
      watcher: Watcher | undefined,
      done: Done<[Buffer | undefined, Stat]>,
    ): void;
    setData(path: string, data: Buffer, version: number, done: Done<[Stat]>): void;
    getChildren(path: string, watcher: Watcher | undefined, done: Done<[string[], Stat]>): void;
    listSubTreeBFS(path: string, done: Done<[string[]]>): void;
    getACL(path: string, done: Done<[ACL[], Stat]>): void;
    setACL(path: string, acls: ACL[], version: number, done: Done<[Stat]>): void;
    transaction(): Transaction;
  }

  export interface Options {
    readonly sessionTimeout?: number;
    readonly spinDelay?: number;
    readonly retries?: number;
    readonly sessionId?: Buffer;
    readonly sessionPassword?: Buffer;
  }

  export function createClient(connectionString: string, options?: Options): Client;
}
