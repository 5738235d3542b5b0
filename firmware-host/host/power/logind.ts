/** Recognizes a masked systemd-logind, as on DietPi. Only root can shut down without it. */
import path from 'node:path';
import { realPath } from '../../../node/common/formats/optional-files.ts';

export const LOGIND_COMMAND =
  'sudo apt install dbus polkitd && sudo systemctl unmask systemd-logind && ' +
  'sudo systemctl start dbus systemd-logind';

const SYSTEMD_PROGRAMS = ['systemctl', 'poweroff', 'shutdown', 'halt'];

/** Whether the shutdown command needs logind, and logind is masked. */
export function lacksLogind([program = '']: readonly string[], root = '/'): boolean {
  const unit = path.join(root, 'etc/systemd/system/systemd-logind.service');
  return SYSTEMD_PROGRAMS.includes(path.basename(program)) && realPath(unit) === '/dev/null';
}
