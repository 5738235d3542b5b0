/** What MQTT clients may read and write: the configured subtrees, and the ACLs of one identity. */
import { readMqttLogin } from '../../../common/config/keys/mqtt-write-keys.ts';
import type { MqttConfig, PeerConfig } from '../../../common/config/peer-config.ts';
import { ErrorCode } from '../../../core/request/error-code.ts';
import type { Ids } from '../../../core/request/requests.ts';
import { checkAcl } from '../../../core/tree/acl/access.ts';
import { type AclList, Perms } from '../../../core/tree/acl/acl.ts';
import { SENDER_ADDRESS } from '../../../core/tree/mqtt-znodes.ts';
import { isInSubtree, parentOf } from '../../../core/tree/path.ts';
import type { Znode } from '../../../core/tree/table/znode.ts';
import { computeAuthDigest } from '../../sessions/authentication.ts';
import type { Identity } from '../../sessions/in-process-clients.ts';
import { PathFilter } from '../path-filter.ts';
import { isHidden } from '../peer-bridge.ts';
import { type Request, RequestError } from './request.ts';

export class Access {
  readonly identity: Identity;
  readonly ids: Ids;
  readonly filter: PathFilter;
  private readonly writable: PathFilter;
  private readonly skipsAcls: boolean;
  private readonly publishesAll: boolean;

  /** Throws SecretFileError. */
  constructor(config: PeerConfig, mqtt: MqttConfig) {
    const login = readMqttLogin(config);
    const logins = login === undefined ? [] : [login];
    const algorithm = config.digestAlgorithm ?? 'sha1';
    this.identity = {
      address: SENDER_ADDRESS,
      auth: logins.map((auth) => ({ scheme: 'digest', auth })),
    };
    this.ids = [
      { scheme: 'ip', id: SENDER_ADDRESS },
      ...logins.map((auth) => ({ scheme: 'digest', id: computeAuthDigest(auth, algorithm) })),
    ];
    this.filter = new PathFilter(mqtt);
    this.writable = new PathFilter({ include: mqtt.writes?.subtrees ?? [] });
    this.skipsAcls = config.skipAcl;
    this.publishesAll = mqtt.publishesAll ?? config.skipAcl;
  }

  writeDenial({ path, isSequential }: Request): RequestError | undefined {
    // For a sequential znode, check the parent: /home becomes /home0000000001, outside /home.
    if (this.writable.isSelected(isSequential ? parentOf(path) : path)) return undefined;
    if (isInSubtree(path, '/zookeeper')) return noAuth('/zookeeper cannot be written over MQTT');
    return noAuth('the znode is outside picket.mqtt.writable');
  }

  readDenial(path: string): RequestError | undefined {
    if (this.filter.isSelected(path)) return undefined;
    if (isInSubtree(path, '/zookeeper')) return noAuth('/zookeeper cannot be read over MQTT');
    return noAuth('the znode is not published; see picket.mqtt.include and picket.mqtt.exclude');
  }

  /** Any client may subscribe to replies, so the data must be published as well as readable. */
  checkReadable(node: Znode): void {
    if (!this.isPublished(node)) throw noAuth('the ACL does not let world:anyone read the znode');
    this.checkPermission(node, 'read');
  }

  checkPermission({ acl }: Znode, permission: 'read' | 'write' | 'create' | 'delete'): void {
    if (this.skipsAcls || checkAcl(acl, Perms[permission], this.ids)) return;
    const owner = permission === 'create' || permission === 'delete' ? 'parent' : 'znode';
    const remedy = 'grant it to the login in picket.mqtt.loginFile';
    throw noAuth(
      `the ${owner}'s ACL does not give MQTT clients ${permission} permission; ${remedy}`,
    );
  }

  /** Whether subscribers must not learn of the znode at all. */
  hides(node: Znode): boolean {
    return !this.publishesAll && isHidden(node);
  }

  hidesChildrenOf(parent: Znode | undefined): boolean {
    return !this.publishesAll && parent !== undefined && !isPublic(parent.acl);
  }

  /** Whether subscribers see the znode's data. */
  isPublished({ path, acl }: Znode): boolean {
    return this.filter.isSelected(path) && (this.publishesAll || isPublic(acl));
  }
}

export function isPublic(acl: AclList): boolean {
  return checkAcl(acl, Perms.read, []);
}

function noAuth(message: string): RequestError {
  return new RequestError(ErrorCode.noAuth, message);
}
