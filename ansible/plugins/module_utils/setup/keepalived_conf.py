"""Reads and edits keepalived.conf, which other services may share."""
import glob
import os
import re

from .. import durable
from ..wanted_file import WantedFile
from .changes import HEADER
from .failover_files import CONFIG, INCLUDE, MAIN

_INCLUDE_LINE = re.compile(rf'(?m)^[ \t]*{re.escape(INCLUDE)}[ \t\r]*(\n|\Z)')
# What the playbooks of 0.4.0 wrote into the file.
_OLD_BLOCKS = re.compile(r'(?ms)^vrrp_(script|instance) picket_broker(_replies)? \{$.*?^\}\n')
_OLD_GLOBALS = 'global_defs {\n  vrrp_version 3\n  enable_script_security\n  script_user root\n}\n'


def with_include() -> WantedFile:
    text = _text()
    if not _INCLUDE_LINE.search(text):
        text = text.removesuffix('\n') + f'\n{INCLUDE}\n'
    return WantedFile(os.path.realpath(MAIN), text)


def without_include() -> WantedFile:
    text = _INCLUDE_LINE.sub('', _text())
    return WantedFile(os.path.realpath(MAIN), text, 'absent' if text == HEADER else 'file')


def foreign_settings() -> str:
    """The settings of other services, with the files that they include and without comments."""
    return _expanded(_text(), MAIN, {CONFIG, MAIN}).strip()


def _text() -> str:
    text = durable.read_text(MAIN) or HEADER
    if text.startswith(HEADER):
        text = _OLD_BLOCKS.sub('', text)
    # An instance that somebody has added may depend on the global settings.
    return HEADER if text == HEADER + _OLD_GLOBALS else text


def _expanded(text: str, path: str, seen: set[str]) -> str:
    def included(line: re.Match[str]) -> str:
        names = set(glob.glob(os.path.join(os.path.dirname(path), line[1]))) - seen
        return '\n'.join(_expanded(durable.read_text(it) or '', it, seen | names)
                         for it in names if os.path.isfile(it))

    return re.sub(r'(?m)^\s*include[rmwba]?\s+"?([^\s"]+).*', included, re.sub('[#!].*', '', text))
