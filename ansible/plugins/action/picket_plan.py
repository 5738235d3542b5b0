"""The task that makes the plan of the role `peer`, on the controller. See plugin_utils/plan.py."""
import os
import re
from typing import Iterable, Mapping, Optional

from ansible.module_utils.parsing.convert_bool import boolean
from ansible.plugins.action import ActionBase
from ansible.utils.display import Display

from ..module_utils.ensemble_text import listed
from ..module_utils.peer import places
from ..plugin_utils import access_plan, brokers, guards, reconfig_settings, self_care, variables
from ..plugin_utils.cluster import Cluster
from ..plugin_utils.inventory import HOST_NAME, boards_of, one_line, switch_of
from ..plugin_utils.mqtt_settings import DEFAULTS, DISCOVERY_PREFIX, TOPIC, settings_of
from ..plugin_utils.plan import WITHOUT_INSTALLATION, Wish, plan_of
from ..plugin_utils.protection import wanted_of
from ..plugin_utils.refusal import Objection, Refusal


class ActionModule(ActionBase):
    _requires_connection = False

    def run(self, tmp: None = None, task_vars: Optional[dict] = None) -> dict:
        super().run(tmp, task_vars)
        try:
            cluster = cluster_of(task_vars, self._task.args['goal'])
            plan = plan_of(cluster, wish_of(self._task.args, task_vars, cluster))
        except Refusal as refusal:
            return {'failed': True, 'msg': str(refusal)}
        for warning in plan.pop('warnings', []):
            Display().warning(warning)
        return {'changed': False, **plan}


def cluster_of(task_vars: Mapping, goal: str) -> Cluster:
    hosts = hosts_of(task_vars, 'picket')
    looks = {name: hosts[name].get('peer_found', {})
             for name in task_vars['ansible_play_hosts_all'] if name in hosts}
    if not looks:
        raise Refusal('None of these boards is in the inventory group picket: add them to it.')
    silent = [name for name, look in looks.items() if 'board' not in look]
    if goal == 'backup' and len(silent) < len(looks):
        for name in silent:
            Display().warning(f'{name} cannot be reached or inspected: the backup skips it.')
            del looks[name]
    elif silent:
        off = [name for name in silent if looks[name].get('unreachable')]
        reasons = [failure_of(name, looks[name]) for name in silent if name not in off]
        if off:
            reasons.append(f'{listed(off)} cannot be reached. Power it on, and check that ssh '
                           'works without a prompt.')
        if goal == 'reconfigure' and off:
            reasons.append('If it is permanently lost, remove it from the inventory.')
        elif goal in ('site', 'upgrade', 'reboot', 'reset') and len(silent) < len(looks):
            limit = ','.join(f'!{name}' for name in silent)
            reasons.append(f"If the ensemble is serving, you can skip it with --limit '{limit}'")
        raise Refusal(' '.join(reasons))
    reports = {name: look['board'] for name, look in looks.items()}
    check_variables(hosts, hosts_of(task_vars, 'picket_broker'), reports, goal)
    cluster = Cluster(boards_of(hosts, reports))
    refuse_or_warn(guards.loopback_names(cluster), goal)
    return cluster


def check_variables(servers: Mapping, broker_hosts: Mapping, reports: Mapping, goal: str) -> None:
    served = [it for it in reports.values() if it['has_served']]
    is_broker_new = bool(broker_hosts) and not any(brokers.URL in it['settings'] for it in served)
    new = [name for name, it in reports.items()
           if not it['has_served'] and servers[name].get('picket_role') != 'gone']
    if is_broker_new:
        new += [name for name in broker_hosts if name not in servers]
    refuse_or_warn(variables.unknown(servers, broker_hosts, new), goal)
    refuse_or_warn(variables.differences(servers, broker_hosts, not served, is_broker_new), goal)


def refuse_or_warn(objections: Iterable[Objection], goal: str) -> None:
    refused = []
    for text, is_new in objections:
        if is_new and goal not in WITHOUT_INSTALLATION:
            refused.append(text)
        else:
            Display().warning(text)
    if refused:
        raise Refusal(' '.join(refused))


def failure_of(name: str, look: Mapping) -> str:
    reason = str(look.get('msg', 'see the error above')).rstrip('. \n')
    if 'Missing sudo password' in reason:
        return f'On {name}, sudo needs a password: pass -K (--ask-become-pass) and enter it.'
    return f'{name} cannot be inspected: {reason}.'


def wish_of(args: Mapping, task_vars: Mapping, cluster: Cluster) -> Wish:
    def text(option: str) -> str:
        return one_line(args.get(option), f'picket_{option}')

    def path(option: str) -> Optional[str]:
        # A path that is typed on the command line is meant from where it is typed.
        typed = os.path.join(os.environ.get('PWD', ''), os.path.expanduser(text(option)))
        return os.path.abspath(typed) if text(option) else None

    if not re.fullmatch(r'\w[\w.-]*', text('name')):
        raise Refusal(
            f'picket_name is {text("name") or "missing"}: give the ensemble a name of letters, '
            'digits and hyphens in the inventory, like picket_name=kitchen.'
        )
    if not HOST_NAME.fullmatch(text('domain')):
        raise Refusal(f'picket_domain is {text("domain")!r}: use a domain such as home.arpa.')
    if not re.fullmatch('[1-9][0-9]*', text('timeout')):
        raise Refusal(f'picket_timeout is {text("timeout")!r}: it must be a number of seconds.')
    dynamic = switch_of(text('dynamic_reconfig'), 'picket_dynamic_reconfig')
    broker_hosts = hosts_of(task_vars, 'picket_broker')
    floating = brokers.floating_address_of(broker_hosts, hosts_of(task_vars, 'picket'))
    brokers.refuse_missing_failover(broker_hosts, floating, cluster, args['goal'])
    mqtt = {'url': text('mqtt_url') or brokers.url_of(broker_hosts, floating, cluster)}
    if not (text('mqtt_url') or floating):
        refuse_or_warn(brokers.unknown_host(broker_hosts, mqtt['url'], cluster), args['goal'])
    if boolean(args['has_mqtt_password']):
        mqtt.update(username=text('mqtt_username'), passwordFile=places.MQTT_PASSWORD)
    has_open_broker = not text('mqtt_url') and any(
        boolean(it.get('picket_mqtt_anonymous'), strict=False) for it in broker_hosts.values())
    return Wish(
        goal=args['goal'],
        name=text('name'),
        domain=text('domain'),
        packages=path('packages') or '.',
        version=text('version') or None,
        may_pause=boolean(args['accept_pause'], strict=False),
        gives_up=boolean(args['give_up'], strict=False),
        backup=path('backup'),
        mqtt={f'picket.mqtt.{key}': value for key, value in mqtt.items() if mqtt['url']},
        knows_mqtt_password=boolean(args['knows_mqtt_password']),
        knows_mqtt_login=boolean(args['knows_mqtt_login']),
        broker_prefixes={} if text('mqtt_url') else broker_prefixes_of(task_vars),
        has_broker_failover=bool(floating),
        daily_backups=switch_of(text('daily_backups'), 'picket_daily_backups'),
        protection=wanted_of(text, path('certificates') or '.'),
        reconfig=reconfig_settings.Wanted(dynamic, boolean(args['has_super_login'])),
        care=self_care.wanted_of(text),
        access=access_plan.Wanted(text('access'), boolean(args['has_lists']), has_open_broker),
    )


def broker_prefixes_of(task_vars: Mapping) -> dict:
    for name in task_vars['groups'].get('picket_broker', []):
        host = task_vars['hostvars'][name]
        given = settings_of(name, lambda it: one_line(host.get(it), f'{it} of {name}'), {})
        is_used = {TOPIC: bool(host.get('picket_mqtt_writers')),
                   DISCOVERY_PREFIX: given.get('picket.mqtt.homeAssistant') == 'true'}
        return {key: given.get(key, value) for key, value in DEFAULTS.items() if is_used[key]}
    return {}


def hosts_of(task_vars: Mapping, group: str) -> dict:
    return {name: task_vars['hostvars'][name] for name in task_vars['groups'].get(group, [])}
