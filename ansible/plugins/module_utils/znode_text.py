"""Znodes as people and playbooks get to see them."""
import hashlib

from .znode_acl import format_acl


def text_of(data):
    """None for bytes that are no text."""
    try:
        return data.decode('utf-8')
    except UnicodeDecodeError:
        return None


def diff_of(path, outcome):
    """What --diff shows: the data, the access control list, and what else is deleted."""
    before, after = outcome.before, outcome.after
    parts = [_part(path, _shown(before), _shown(after))]
    if before is not None and after is not None:
        parts.append(_part(f'{path} (access control list)', _lines(before), _lines(after)))
    below = ''.join(f'{each}\n' for each in outcome.deleted if each != path)
    parts.append(_part(f'below {path}', below, ''))
    return [part for part in parts if part['before'] != part['after']]


def _part(header, before, after):
    return {'before_header': header, 'after_header': header, 'before': before, 'after': after}


def _shown(znode):
    """Nothing that a terminal would obey; a znode without data is not the same as none."""
    if znode is None:
        return ''
    if not znode.data:
        return '(no data)\n'
    text = text_of(znode.data)
    if text is not None and all(char.isprintable() or char in '\n\t' for char in text):
        return text
    digest = hashlib.sha256(znode.data).hexdigest()
    return f'({len(znode.data)} bytes of binary data, SHA-256 {digest})\n'


def _lines(znode):
    return ''.join(f'{format_acl(entry)}\n' for entry in sorted(znode.acl))
