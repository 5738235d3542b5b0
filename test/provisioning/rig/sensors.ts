/**
 * Gives a virtual board the model and the sensor files of a Raspberry Pi 4, so that its server acts
 * on faults. Trials opt in, because a busy machine's pauses then degrade the board too.
 */
import type { Board } from './board.ts';

/** sysfs takes no new directories, so a copy replaces /sys/class. */
const MOUNT_SENSORS = String.raw`
mount -t tmpfs -o mode=755 tmpfs /sys/firmware
mkdir -p /sys/firmware/devicetree/base /run/class/{net,block,hwmon/hwmon1,thermal/thermal_zone0}
printf 'Raspberry Pi 4 Model B Rev 1.4\0' >/sys/firmware/devicetree/base/model
cd /run/class
echo cpu-thermal >thermal/thermal_zone0/type
echo 48312 >thermal/thermal_zone0/temp
echo rpi_volt >hwmon/hwmon1/name
echo 0 >hwmon/hwmon1/in0_lcrit_alarm
for class in net block; do mount --bind /sys/class/$class $class; done
mount --rbind /run/class /sys/class`;

/** Overwrites in place, so that the file is never empty. */
const RAISE_ALARMS = `
alarm=/run/class/hwmon/hwmon1/in0_lcrit_alarm
while true; do echo 1 1<>$alarm; sleep 4; echo 0 1<>$alarm; sleep 8; done`;

const UNIT = `[Unit]
Before=picket.service picket-host.service
[Service]
ExecStartPre=bash -e /usr/local/lib/mount-sensors
ExecStart=bash -e /usr/local/lib/raise-alarms
[Install]
WantedBy=multi-user.target`;

/** The undervoltage recurs until the board is reflashed. Call this before its server starts. */
export async function addMarginalSupply(board: Board): Promise<void> {
  const write = (file: string, text: string): string => `cat >${file} <<'END'\n${text}\nEND`;
  await board.sh(`${write('/usr/local/lib/mount-sensors', MOUNT_SENSORS)}
    ${write('/usr/local/lib/raise-alarms', RAISE_ALARMS)}
    ${write('/etc/systemd/system/marginal-supply.service', UNIT)}
    systemctl enable --now marginal-supply; sync -f /`);
}
