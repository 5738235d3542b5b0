"""Where the package and the playbooks keep their files on a board."""
PROGRAM = '/usr/lib/picket/bin/picket'
USER = 'picket'
UNIT = 'picket.service'
HOST_UNIT = 'picket-host.service'
BACKUP_UNIT = 'picket-backup.service'
BACKUP_TIMER = 'picket-backup.timer'
UNITS = '/etc/systemd/system'
BACKUP_SCHEDULE = f'{UNITS}/{BACKUP_TIMER}.d/schedule.conf'

SETTINGS = '/etc/picket'
CONFIG = f'{SETTINGS}/zoo.cfg'
CLUSTER_KEY = f'{SETTINGS}/cluster-key'
NEW_CLUSTER_KEY = f'{SETTINGS}/cluster-key.new'
CERTIFICATE = f'{SETTINGS}/managed-tls/board.pem'
CA_BUNDLE = f'{SETTINGS}/managed-tls/ca-bundle.pem'
BOARD_CA = f'{SETTINGS}/managed-tls/board-ca.pem'
MQTT_PASSWORD = f'{SETTINGS}/mqtt-password'
MQTT_LOGIN = f'{SETTINGS}/mqtt-login'
SUPER_LOGIN = f'{SETTINGS}/super-login'
BACKUP_SETTINGS = f'{SETTINGS}/backup.env'
# These two let a run go on where another one was cut off.
FORMER = f'{SETTINGS}/former-server.json'
RESTORING = f'{SETTINGS}/restoring.json'
# Marks a new ensemble until its backups are scheduled, which happens after it begins to serve.
BACKUPS_PENDING = f'{SETTINGS}/backups-pending'

DATA = '/var/lib/picket'
DEFAULT_BACKUPS = '/var/backups/picket'
# Packages and backups on their way to and from the controller.
TRANSIT = '/var/cache/picket'
