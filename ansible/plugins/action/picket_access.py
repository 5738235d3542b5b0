"""Runs the module of this name, with the address of the control node."""
from typing import Any, Optional

# mypy mistakes this folder for Ansible's package of the same name.
from ansible.plugins.action import ActionBase  # type: ignore[attr-defined]
from ansible.utils.display import Display

from ..plugin_utils import control_node
from ..plugin_utils.refusal import Refusal


class ActionModule(ActionBase):
    def run(self, tmp: None = None, task_vars: Optional[dict[str, Any]] = None) -> dict[str, Any]:
        super().run(tmp, task_vars)
        args = dict(self._task.args)
        server, boards, is_closed = (args.pop(it) for it in ('server', 'boards', 'is_closed'))
        has_list = args.get('allowed') is not None
        # With a local connection, the control node is this board.
        if (is_closed or has_list) and not self._connection.transport.endswith('local'):
            # Without sudo, which removes the variable.
            done = self._low_level_execute_command('printenv SSH_CONNECTION', sudoable=False)
            try:
                args['control_node'] = control_node.address_of(done['stdout'], server, boards)
            except Refusal as reason:
                if not has_list:
                    Display().warning(
                        f'The control node was not admitted, because {reason}. The playbooks do '
                        'not need that, but its clients do: list their address in picket_allowed.')
        try:
            return dict(self._execute_module('picket.cluster.picket_access', args, None, task_vars))
        finally:
            self._remove_tmp_path(self._connection._shell.tmpdir)
