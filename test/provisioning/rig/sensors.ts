/**
 * Gives a virtual board the model and the sensor files of a Raspberry Pi, so that its server acts
 * on faults. Trials opt in, because a busy machine's pauses then degrade the board too.
 */
import type { Board } from './board.ts';

/** sysfs takes no new directories, so a copy replaces /sys/class. */
const mountSensors = (model: string): string => String.raw`
mount -t tmpfs -o mode=755 tmpfs /sys/firmware
mkdir -p /sys/firmware/devicetree/base /run/class/{net,block,hwmon/hwmon1,thermal/thermal_zone0}
printf 'Raspberry Pi ${model}\0' >/sys/firmware/devicetree/base/model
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

const VCGENCMD = `#!/bin/sh
case "$*" in
  get_throttled) cat /etc/firmware/throttled ;;
  'pmic_read_adc EXT5V_V') cat /etc/firmware/volts ;;
  *) echo 'error=1 error_msg="Command not registered"' ;;
esac`;

const UNIT = `[Unit]
Before=picket.service picket-host.service
[Service]
ExecStartPre=bash -e /usr/local/lib/mount-sensors
ExecStart=bash -e /usr/local/lib/drive-sensors
RemainAfterExit=yes
[Install]
WantedBy=multi-user.target`;

/** A Pi 4 whose undervoltage recurs until it is reflashed. Call this before its server starts. */
export function addMarginalSupply(board: Board): Promise<void> {
  return addSensors(board, '4 Model B Rev 1.4', RAISE_ALARMS);
}

/** A healthy Pi 5 with a mock `vcgencmd`. Call this before its server starts. */
export async function addPi5(board: Board): Promise<void> {
  await board.sh(`${write('/usr/bin/vcgencmd', VCGENCMD)}
    chmod +x /usr/bin/vcgencmd; mkdir /etc/firmware`);
  await setFirmware(board, {});
  await addSensors(board, '5 Model B Rev 1.0', '');
}

/** Sets what the mock `vcgencmd` reports. `flags` are those of `get_throttled`. */
export async function setFirmware(board: Board, { volts = 5.1, flags = 0 }): Promise<void> {
  await board.sh(`cd /etc/firmware
    echo throttled=0x${flags.toString(16)} >next; mv next throttled
    echo '     EXT5V_V volt(24)=${volts.toFixed(8)}V' >next; mv next volts; sync -f .`);
}

async function addSensors(board: Board, model: string, script: string): Promise<void> {
  await board.sh(`${write('/usr/local/lib/mount-sensors', mountSensors(model))}
    ${write('/usr/local/lib/drive-sensors', script)}
    ${write('/etc/systemd/system/sensors.service', UNIT)}
    systemctl enable --now sensors; sync -f /`);
}

function write(file: string, text: string): string {
  return `cat >${file} <<'END'\n${text}\nEND`;
}
