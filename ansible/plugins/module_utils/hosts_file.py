"""The block of /etc/hosts by which boards find each other without a name server."""
import re

BEGIN = '# BEGIN picket.cluster: the playbooks write this block from the inventory'
END = '# END picket.cluster'
OVERRULED = '#picket.cluster# '
REST = ' # picket.cluster: the other names of the line above'
_BLOCK = re.compile(rf'^{re.escape(BEGIN)}\n[\s\S]*?^{re.escape(END)}\n?', re.M)


def with_names(text: str, lines: list, placeholders: tuple = ()) -> str:
    """The text with `lines` (`ADDRESS NAME…`) as its block. No lines give the first text back.

    Other lines lose the names of the block. Debian leads a board's own name to 127.0.1.1, and a
    peer that listened there could not be reached. `placeholders` stand for that name in a template.
    """
    taken = {name.lower() for line in lines for name in line.split()[1:]}.union(placeholders)
    result = []
    for line in _BLOCK.sub('', text).splitlines():
        if line.endswith(REST):
            continue
        line = line.removeprefix(OVERRULED)
        address, *names = line.partition('#')[0].split() or ['']
        others = [name for name in names if name.lower() not in taken]
        if others == names:
            result.append(line)
        else:
            result.append(OVERRULED + line)
            result += [f'{address} {" ".join(others)}{REST}'] if others else []
    return '\n'.join(result + ([BEGIN, *lines, END] if lines else [])) + '\n'
