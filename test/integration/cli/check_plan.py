"""Validates a plan as `site` does, with a real `picket`. See `checkPlan` in entrances.slow.ts."""
import sys
from types import SimpleNamespace
from unittest import mock

from ansible_collections.picket.cluster.plugins.module_utils import zoo_cfg
from ansible_collections.picket.cluster.plugins.module_utils.peer import (
    installation,
    places,
    system,
)
from ansible_collections.picket.cluster.plugins.plugin_utils import board_plan

places.PROGRAM, planned, had, served = sys.argv[1:]
BASE = 'dataDir=/var/lib/picket\nstandaloneEnabled=false\nserver.1=127.0.0.1:2888:3888\n'
settings = zoo_cfg.settings_of(BASE + planned)
witness = SimpleNamespace(found={'settings': zoo_cfg.settings_of(BASE + served)})
plan = {'sid': 1, 'package': None, 'ensemble': 'test', 'keys': {}, 'certificates': [],
        'settings': settings,
        'new_keys': board_plan.new_keys(SimpleNamespace(witnesses=[witness]), settings)}
board = SimpleNamespace(text=BASE + had, settings=zoo_cfg.settings_of(BASE + had),
                        is_foreign=False, running=[])
wanted = installation.Installation(board, plan, {}, {}, None, None)
with mock.patch.object(wanted, 'check_storage', return_value=[]):
    with mock.patch.object(installation, 'is_open_to_service', return_value=True):
        try:
            print('accepted', *wanted.check([]), sep='\n')
        except system.Failure as failure:
            print('refused:', failure)
