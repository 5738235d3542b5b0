/** Finds that this board has no usable address, as after a blackout that keeps the router off. */
import fs from 'node:fs';
import net from 'node:net';
import { isInSubnet, isLinkLocal } from '../../../common/names/interfaces.ts';
import { isMdnsName } from '../../../common/names/mdns.ts';
import { isTunnel, listReachableAddresses } from '../../../common/names/own-addresses.ts';
import { type Finding, finding } from '../../../core/boards/finding.ts';
import type { Member, Survey } from '../../management/members/survey.ts';

const DROP_INS = '/etc/NetworkManager/conf.d';
/**
 * 3 is `enabled`, which NetworkManager has had since 1.40; `fallback` needs 1.52. The timeout is
 * `infinity`, which keeps the connection up. This file takes only numbers.
 */
const LINK_LOCAL_COMMAND =
  "printf '%s\\n' '[connection-picket]' match-device=type:ethernet ipv4.link-local=3 " +
  `ipv4.dhcp-timeout=2147483647 | sudo tee ${DROP_INS}/picket-link-local.conf && sudo reboot`;

export function findMissingAddress(survey: Survey, peers: readonly Member[]): Finding | null {
  const remote = peers.filter((it) => !it.isOnThisMachine);
  const isReached = ({ ports }: Member): boolean => (ports?.election ?? 'silent') !== 'silent';
  if (remote.length === 0 || survey.leaderView !== undefined || remote.some(isReached)) return null;
  const targets = remote.flatMap((it) => it.addresses);
  const listed = survey.members.flatMap((it) => it.addresses);
  // A VPN and IPv6 may keep their addresses without DHCP, but help only members that use them.
  const own = listReachableAddresses(targets).filter((it) => {
    const isOrdinary = net.isIPv4(it.address) && !isTunnel(it);
    return (
      isOrdinary || listed.includes(it.address) || targets.some((to) => isInSubnet(to, it.cidr))
    );
  });
  if (own.some(({ address }) => !isLinkLocal(address) || targets.some(isLinkLocal))) return null;
  const state = own.length === 0 ? 'no network address' : 'only a link-local address';
  const text = `this board has ${state}, so the other boards may be running but unreachable`;
  const check = 'check the cable, and the router or other DHCP server';
  // Addresses in zoo.cfg or /etc/hosts would not follow the boards.
  const usesMdns = targets.length === 0 && remote.every(({ host }) => isMdnsName(host));
  const remedy =
    usesMdns && fs.existsSync(DROP_INS)
      ? `${check}. To work without one, run on every board: ${LINK_LOCAL_COMMAND}`
      : `${check}. To work without one, give every board a static address`;
  return finding('error', 'no-address', text, remedy);
}
