/** Finds Wi-Fi power saving on the interfaces that carry the traffic between servers. */
import fs from 'node:fs';
import os from 'node:os';
import { helpCommand } from '../../../common/formats/command-text.ts';
import { shellQuote } from '../../../common/formats/shell-quote.ts';
import { type Findings, finding } from '../../../core/boards/finding.ts';
import { outputOf } from '../../management/board/local-server.ts';
import type { Survey } from '../../management/members/survey.ts';

export function* wifiFindings({ members }: Survey): Findings {
  for (const name of findInterfaces([...new Set(members.flatMap((it) => it.addresses))])) {
    const state = outputOf('iw', 'dev', name, 'get', 'power_save');
    if (state.includes('Power save: on')) {
      const text = `Wi-Fi power saving is on for ${name}, which delays writes and failovers`;
      const remedy =
        `sudo iw dev ${shellQuote(name)} set power_save off; to keep it off after a reboot, see ` +
        helpCommand('troubleshooting#wi-fi-power-saving');
      yield finding('warning', 'wifi-power-save', text, remedy);
    } else if (state === '' && fs.existsSync(`/sys/class/net/${name}/phy80211`)) {
      const text = `Wi-Fi power saving on ${name} was not checked, because iw is missing or failed`;
      yield finding('note', 'not-examined', text, 'sudo apt install iw');
    }
  }
}

/** The interfaces that have one of the addresses, or the route to one. */
function findInterfaces(addresses: readonly string[]): Set<string> {
  const owners = Object.entries(os.networkInterfaces()).flatMap(([name, own = []]) => {
    return own.some(({ address }) => addresses.includes(address)) ? name : [];
  });
  const routes = addresses.map((address) => outputOf('ip', 'route', 'get', address));
  return new Set([...owners, ...routes.flatMap((it) => / dev (\S+)/.exec(it)?.[1] ?? [])]);
}
